package configs

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// maxStepsBack limits how often the search for a line parses the file again, so that its work grows only linearly with the file. The parser
// reads just a few tokens ahead, so two or three steps are usual.
const maxStepsBack = 8

// syntaxSearch finds the line of a syntax error. The parser's own line number is of no use for that: for a wrong indentation it is the first
// line of the surrounding section, which can be thousands of lines earlier.
type syntaxSearch struct {
	lines  []string // Each line includes its line break. Line number n is lines[n-1].
	parsed int      // The bytes that all runs of the parser have read, which is the cost of the search.
}

func newSyntaxSearch(data []byte) *syntaxSearch {
	return &syntaxSearch{lines: slices.Collect(strings.Lines(string(data)))}
}

// firstInvalidLine returns the number of the line that makes the file invalid, and the parser's error about that line.
//
// The mistake is in the text that the parser has read when it gives up, and near the end of that text. So the search starts there, and
// removes one line after another until the remaining lines have no mistake.
func (s *syntaxSearch) firstInvalidLine() (line int, err error) {
	linesRead, err := s.parse(s.lines)
	if lacksColon(err) {
		// A key without its colon swallows all deeper lines, such as a long list. For this one error, the parser names the right line.
		return min(reportedLine(err), len(s.lines)), err
	}
	line = s.contentAtOrBefore(linesRead)
	for range maxStepsBack {
		_, errBefore := s.parse(s.lines[:line-1])
		switch {
		case errBefore == nil:
			return line, err
		case endsInQuotes(errBefore):
			// A quote that is not closed swallows all lines up to the next quote, so the search continues where the string begins.
			line = min(reportedLine(errBefore), line-1)
		case endsInBrackets(errBefore) && errBefore.Error() != err.Error():
			// The remaining lines fail only because the search has cut through a […] or {…} that has several lines.
			return line, err
		default:
			line, err = s.contentAtOrBefore(line-1), errBefore
		}
	}
	return line, err
}

// contentAtOrBefore skips backwards over comments and empty lines. They cannot be the mistake, and there may be hundreds of them in a row.
func (s *syntaxSearch) contentAtOrBefore(line int) int {
	for line > 1 && !hasContent(s.lines[line-1]) {
		line--
	}
	return max(line, 1)
}

// parse returns the first syntax error in lines, or nil, and how many lines the parser has read.
func (s *syntaxSearch) parse(lines []string) (linesRead int, err error) {
	// The parser omits the number of a text's first line from its errors. An empty line in front gives every real line a number.
	text := &lineReader{lines: lines}
	decoder := yaml.NewDecoder(io.MultiReader(strings.NewReader("\n"), text))
	for err == nil {
		_, err = nextDocument(decoder)
	}
	s.parsed += text.bytesRead
	if err == io.EOF {
		return text.linesRead, nil
	}
	return text.linesRead, err
}

// reportedLine returns the line number in an error of [syntaxSearch.parse], without the empty line that parse has added.
func reportedLine(err error) int {
	line := 0
	fmt.Sscanf(err.Error(), "yaml: line %d", &line)
	return max(line-1, 1)
}

func lacksColon(err error) bool { return strings.Contains(err.Error(), "could not find expected ':'") }

func endsInQuotes(err error) bool { return strings.Contains(err.Error(), "unexpected end of stream") }

func endsInBrackets(err error) bool {
	message := err.Error()
	return strings.Contains(message, "did not find expected ','") || strings.Contains(message, "did not find expected node content")
}

// hasContent reports whether a line is more than spaces and a comment. A tab counts as content, because it can be the mistake.
func hasContent(line string) bool {
	text := strings.Trim(line, " \r\n")
	return text != "" && text[0] != '#'
}

// lineReader returns at most one line for each call of Read. The parser asks for more only when it needs more, so linesRead shows how far
// the parser has come.
type lineReader struct {
	lines     []string
	rest      string // The part of the current line that did not fit into the previous call.
	linesRead int
	bytesRead int
}

func (r *lineReader) Read(p []byte) (int, error) {
	if r.rest == "" {
		if r.linesRead == len(r.lines) {
			return 0, io.EOF
		}
		r.rest = r.lines[r.linesRead]
		r.linesRead++
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	r.bytesRead += n
	return n, nil
}

package configs

import (
	"math"
	"regexp"
	"slices"
	"strings"
)

// maxIndentTrials limits for how many blocks a correction is tried, because each trial parses the whole file.
const maxIndentTrials = 3

// opensBlock matches a line such as "tls:" or "tls: &shared", whose section or list follows on the next lines.
var opensBlock = regexp.MustCompile(`:( +&\S+)?$`)

// blockStart is the first line of a section or a list.
type blockStart struct {
	line    int
	keyLine int  // The line of the key that the block belongs to.
	parent  int  // The column of that key, from 0.
	step    int  // How much deeper than that key the line is indented.
	isItem  bool // The line begins with a dash. Many files indent lists differently than sections.
}

// misindentedStart looks for a wrong indentation that the parser notices too late. It returns the line and the number of spaces with which
// the file is valid, or line 0 if it finds none.
//
// The first line of a block decides how all its other lines must be indented. So in this example the parser objects to "ws", which is
// correct, and which can be hundreds of lines after the mistake:
//
//	listeners:
//	   mqtt:
//	    bind: 0.0.0.0:1883
//	  ws:
//
// A block is blamed only if it deviates from the file's usual indentation, and if that indentation makes the whole file valid.
func (s *syntaxSearch) misindentedStart(invalidLine int) (line, spaces int) {
	if first := s.firstKeyLine(); first < invalidLine && indentOf(s.lines[first-1]) > 0 && s.isValidWith(first, 0) {
		return first, 0
	}
	if previous := s.contentAtOrBefore(invalidLine - 1); s.isTooFarLeft(previous, invalidLine) {
		return previous, indentOf(s.lines[invalidLine-1])
	}
	starts := s.blockStarts()
	steps := countSteps(starts)
	trials := 0
	for _, start := range s.openAt(invalidLine, starts) {
		usual := steps.usualStep(start)
		if start.step == usual {
			continue
		}
		if s.isValidWith(start.line, start.parent+usual) {
			return start.line, start.parent + usual
		}
		// The block may be right and its key wrong. A key that is one level too far left closes its own section, so the parser objects
		// only to the next key of that section.
		keySpaces := indentOf(s.lines[start.keyLine-1]) + start.step - usual
		if start.step > usual && s.isValidWith(start.keyLine, keySpaces) {
			return start.keyLine, keySpaces
		}
		if trials++; trials == maxIndentTrials {
			break
		}
	}
	return 0, 0
}

// isTooFarLeft reports whether a line with a key and a value has left its section by a whole level. The parser accepts that line as a key
// of the outer section, and objects to the next line, which is correct:
//
//	drain:
//	  delay: 1s
//	over: 30s
//	  deadline: 60s
//
// If moving the next line to the left would also make the file valid, the syntax cannot tell which of the two is wrong.
func (s *syntaxSearch) isTooFarLeft(line, nextLine int) bool {
	text, nextIndent := s.lines[line-1], indentOf(s.lines[nextLine-1])
	mayBeTooFarLeft := indentOf(text) < nextIndent && !opensBlock.MatchString(withoutYAMLComment(text))
	return mayBeTooFarLeft && s.isValidWith(line, nextIndent) && !s.isValidWith(nextLine, indentOf(text))
}

// firstKeyLine returns the line that begins the top level of the file, which is the only block without a key above it.
func (s *syntaxSearch) firstKeyLine() int {
	isKey := func(line string) bool { return hasContent(line) && !strings.HasPrefix(line, "---") }
	return max(slices.IndexFunc(s.lines, isKey), 0) + 1
}

// blockStarts returns the first lines of all blocks below the top level, by their line numbers.
func (s *syntaxSearch) blockStarts() map[int]blockStart {
	starts := map[int]blockStart{}
	previous, previousLine := "", 0
	for i, line := range s.lines {
		if !hasContent(line) {
			continue
		}
		if opensBlock.MatchString(withoutYAMLComment(previous)) {
			parent := len(previous) - len(strings.TrimLeft(previous, "- ")) // In "- check:", the key begins after the dash.
			indent := indentOf(line)
			starts[i+1] = blockStart{line: i + 1, keyLine: previousLine, parent: parent, step: indent - parent, isItem: line[indent] == '-'}
		}
		previous, previousLine = line, i+1
	}
	return starts
}

// openAt returns the starts of the blocks that have not ended before a line, the innermost first.
func (s *syntaxSearch) openAt(line int, starts map[int]blockStart) []blockStart {
	var open []blockStart
	minIndent := math.MaxInt
	for n := line - 1; n > 0; n-- {
		if !hasContent(s.lines[n-1]) {
			continue
		}
		indent := indentOf(s.lines[n-1])
		if start, isStart := starts[n]; isStart && indent <= minIndent {
			open = append(open, start)
		}
		minIndent = min(minIndent, indent)
	}
	return open
}

// isValidWith reports whether the file has no syntax error once a line is indented by this number of spaces.
func (s *syntaxSearch) isValidWith(line, spaces int) bool {
	corrected := slices.Clone(s.lines)
	corrected[line-1] = strings.Repeat(" ", spaces) + strings.TrimLeft(corrected[line-1], " ")
	_, err := s.parse(corrected)
	return err == nil
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// withoutYAMLComment returns a line without its comment and without white space at its end.
func withoutYAMLComment(line string) string {
	if strings.HasPrefix(line, "#") {
		return ""
	}
	text, _, _ := strings.Cut(line, " #")
	return strings.TrimRight(text, " \t\r\n")
}

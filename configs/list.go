package configs

import (
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/mqedge/mqedge/internal/textfile"
)

const (
	// maxListFile is enough for some 100,000 names.
	maxListFile = 8 << 20
	// maxListProblems is how many errors, and how many warnings, are described for a file. The others are only counted.
	maxListProblems = 100
)

// ListParser returns the values in the data of a list file, which has one value on each line. Warnings are about lines that can be used
// but probably do not say what their author meant. The error has a line for each mistake. Both name the file, the line and a remedy.
type ListParser[T any] func(file string, data []byte) (values []T, warnings []string, err error)

// ReadList returns the data of a list file.
func ReadList(file string) ([]byte, error) { return readRegular(file, maxListFile) }

// listLines returns the lines that are not blank, with their numbers and without surrounding spaces. A file that was put together from
// several others can have different line ends, and byte order marks in the middle.
func listLines(data []byte) iter.Seq2[int, string] {
	text := strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n").Replace(string(textfile.Decode(data)))
	return func(yield func(int, string) bool) {
		number := 0
		for line := range strings.Lines(text) {
			number++
			line = strings.TrimSpace(strings.TrimLeft(line, "\uFEFF"))
			if line != "" && !yield(number, line) {
				return
			}
		}
	}
}

// listProblems collects the errors or the warnings of a file.
type listProblems struct {
	file     string
	messages []string
	omitted  int
	next     int // The line of the first omitted problem.
}

func (p *listProblems) add(line int, message string) {
	switch {
	case len(p.messages) < maxListProblems:
		p.messages = append(p.messages, fmt.Sprintf("%s line %d: %s", p.file, line, message))
	case p.omitted == 0:
		p.omitted, p.next = 1, line
	default:
		p.omitted++
	}
}

func (p *listProblems) all() []string {
	if p.omitted == 0 {
		return p.messages
	}
	return append(p.messages, fmt.Sprintf("%s line %d: %d more lines from here on have problems: correct those above to see them", p.file, p.next, p.omitted))
}

func (p *listProblems) err() error {
	if len(p.messages) == 0 {
		return nil
	}
	return errors.New(strings.Join(p.all(), "\n"))
}

// checkList reports the problems of the list file at a path of the configuration.
func checkList[T any](c *checker, path, file string, parse ListParser[T]) {
	if file == "" || c.failed(path) {
		return
	}
	data, err := ReadList(file)
	var warnings []string
	if err == nil {
		_, warnings, err = parse(file, data)
	}
	if err != nil {
		for mistake := range strings.SplitSeq(err.Error(), "\n") {
			c.errorf(path, "%s", mistake)
		}
	}
	for _, warning := range warnings {
		c.warnf(path, "%s", warning)
	}
}

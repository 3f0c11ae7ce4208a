package configs

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// literalLine turns off the warnings about punctuation for the lines after it. It is a comment, so earlier versions accept it too.
const literalLine = "# mqedge: literal"

// parseNames passes each name to add, and returns their number. Nearly every character is legal in a name, so a line is always used as it is
// written, and whatever looks like the syntax of another format only causes a warning. So does the mistake that check describes.
func parseNames(lines *listLines, check func(name string) string, add func(name string)) (count int, err error) {
	errs, doubts, order, literal := &lines.errs, &lines.doubts, lines.order, false
	for number, text := range lines.all() {
		line := string(text)
		if line[0] == '#' {
			literal = literal || line == literalLine
			if mistake := swallowedLines(line, order); mistake != "" {
				doubts.add(number, quote(line)+" "+mistake)
			}
			continue
		}
		if strings.ContainsFunc(line, unprintable) {
			errs.add(number, quote(line)+" "+cmp.Or(encodingMistake(line, order), controlMistake(line)))
			continue
		}
		mistake := encodingMistake(line, order)
		if mistake == "" && !literal {
			mistake = cmp.Or(mistakeInName(line).forList(), check(line), headerMistake(line, count == 0))
			if mistake != "" && len(doubts.messages) == 0 {
				mistake += fmt.Sprintf(" (if names really look like this, put the line %q before them)", literalLine)
			}
		}
		if mistake != "" {
			doubts.add(number, quote(line)+" "+mistake)
		}
		add(line)
		count++
	}
	return count, errs.err()
}

func controlMistake(line string) string {
	if strings.Contains(line, "\t") {
		return "has a tab: write one name on each line, without other columns, and comments on lines of their own"
	}
	return "contains a control character: remove it"
}

var columnHeader = regexp.MustCompile(`(?i)^(client|device|user|common|host|server)?[-_]?(id|name|cn|sni|host|serial|imei)s?$`)

func headerMistake(name string, first bool) string {
	if first && columnHeader.MatchString(name) {
		return "looks like the heading of a column, but counts as a name: put # before it"
	}
	return ""
}

// hostMistake is the additional check for a list of hosts.
func hostMistake(name string) string { return mistakeInHost(name).forList() }

package configs

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"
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
			mistake = cmp.Or(characterMistake(line), syntaxMistake(line), check(line), headerMistake(line, count == 0))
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

// characterMistake describes a character that a word processor, a web page or a file system has added or replaced, or returns "".
func characterMistake(name string) string {
	for _, c := range name {
		switch {
		case c <= unicode.MaxASCII:
		case invisible(c):
			return fmt.Sprintf("contains the invisible character %U, which counts as a part of the name: type the line again without it", c)
		case c >= '‐' && c <= '―' || c == '−':
			return fmt.Sprintf("contains the typographic dash %U, which does not match a hyphen: write - in a name, and no dash before it", c)
		case c >= 0x300 && c <= 0x36f:
			return fmt.Sprintf("contains the combining accent %U, which does not match the precomposed letter: type the letter again", c)
		}
	}
	return ""
}

var (
	otherComment  = regexp.MustCompile(`^(;|//|/\*|--|<!--)`)
	listMarker    = regexp.MustCompile(`^([-*+]\s+|[•·]\s*|\d+[.)]\s+)(.+)`)
	trailingNote  = regexp.MustCompile(`^(.+?)(\s*#|\s+(;|//|--|\())`)
	roundedNumber = regexp.MustCompile(`^\d([.,]\d+)?[Ee]\+\d+$|^\d{5,}[.,]0+$`)
	columnHeader  = regexp.MustCompile(`(?i)^(client|device|user|common|host|server)?[-_]?(id|name|cn|sni|host|serial|imei)s?$`)
)

const (
	quotes     = "\"'`“”„‘’‚«»"
	separators = ",;|，；、"
)

// syntaxMistake describes syntax of other formats, which would count as a part of the name, or returns "".
func syntaxMistake(name string) string {
	if isOrdinary(name) { // Most names need no further search.
		return ""
	}
	first := strings.Trim(name[:indexOrEnd(name, separators+" ")], quotes)
	marker, note := listMarker.FindStringSubmatch(name), trailingNote.FindStringSubmatch(name)
	switch {
	case otherComment.MatchString(name):
		return "counts as a name: begin a comment with #"
	case strings.ContainsAny(name[:1], "[]{}"):
		return "looks like JSON, but counts as one name: write one name on each line, as jq -r '.[]' does"
	case roundedNumber.MatchString(name):
		return "looks like a number that a spreadsheet has reformatted: export the column as text"
	case marker != nil:
		return "begins with a list marker, which counts as a part of the name: write " + marker[2]
	case strings.ContainsAny(name, `"“”„«»`) || strings.Trim(name, quotes) != name:
		return "has quotes, which count as a part of the name: write one name on each line, without quotes"
	case note != nil:
		return "has a comment, which counts as a part of the name: write " + note[1] + ", and the comment on a line of its own that begins with #"
	case strings.ContainsAny(name, separators+" "):
		return "counts as one name, including everything after " +
			quote(first) + ": write one name on each line, without other columns or separators"
	case name[0] == '^' || strings.HasSuffix(name, "$") || strings.Contains(name, `\.`):
		return "looks like a regular expression, but only * has a meaning here: write the name with * for any characters"
	case strings.HasSuffix(name, ":"):
		return "looks like a heading, but counts as a name: put # before it"
	}
	return ""
}

// isOrdinary reports whether a name is certain to have no syntax of another format, like a UUID, a MAC address or a path.
func isOrdinary(name string) bool {
	unusual := func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("-_*@.:/=+", c)
	}
	return !strings.ContainsFunc(name, unusual) && name[0] != '-' && name[0] != '/' && !strings.HasSuffix(name, ":") &&
		!(strings.ContainsAny(name, ".+") && roundedNumber.MatchString(name))
}

func indexOrEnd(s, chars string) int {
	if i := strings.IndexAny(s, chars); i >= 0 {
		return i
	}
	return len(s)
}

func headerMistake(name string, first bool) string {
	if first && columnHeader.MatchString(name) {
		return "looks like the heading of a column, but counts as a name: put # before it"
	}
	return ""
}

func hostMistake(name string) string {
	switch {
	case checkHostPattern(name) != nil:
		return "is not a host name: write only the name, such as *.example.com, without scheme, port and path"
	case name[0] == '.':
		return "begins with a dot: write *" + name + " for all names in that domain"
	case strings.HasSuffix(name, "."):
		return "ends with a dot: write " + strings.TrimRight(name, ".")
	case !isASCII(name):
		return "is not how clients send an international name: write its ASCII form, which begins with xn--"
	}
	return ""
}

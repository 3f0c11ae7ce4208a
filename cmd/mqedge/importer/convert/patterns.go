package convert

import (
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
)

// maxPatterns limits the patterns for one expression.
const maxPatterns = 64

// Placeholders in the texts of an [expander].
const (
	beginMark = "\x02" // ^
	endMark   = "\x03" // $
	oneOrMore = "\x01" // At least one character.
)

// Patterns converts a regular expression to mqedge's patterns, whose only wildcard is *. For example, ^(eu|us)- becomes eu-* and us-*.
// exact is false if the patterns also match other texts. patterns is nil if wildcards cannot even approximate the expression, or if that
// takes too many patterns.
//
// Where the expression accepts a letter in either case, as with [Aa] or (?i), each spelling gets a pattern. With lowerOnly, only the lower
// case does. That is enough for host names, whose case mqedge ignores. For other texts the caller must report the lost spellings.
func Patterns(expression string, lowerOnly bool) (patterns []string, exact bool) {
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil, false
	}
	e := expander{exact: true, lowerOnly: lowerOnly}
	for _, text := range e.texts(parsed) {
		text, begins := strings.CutPrefix(text, beginMark)
		text, ends := strings.CutSuffix(text, endMark)
		if !begins {
			text = "*" + text
		}
		if !ends {
			text += "*"
		}
		if rest, ok := strings.CutPrefix(text, oneOrMore+"."); ok {
			text = "*." + rest // This stays exact, because no name begins with a dot.
		}
		if strings.Contains(text, oneOrMore) {
			e.exact = false
		}
		text = strings.ReplaceAll(text, oneOrMore, "*")
		for strings.Contains(text, "**") {
			text = strings.ReplaceAll(text, "**", "*")
		}
		if text == "" || strings.ContainsFunc(text, Control) { // This catches a ^ or $ in the middle.
			return nil, false
		}
		if !slices.Contains(patterns, text) {
			patterns = append(patterns, text)
		}
	}
	if e.failed {
		return nil, false
	}
	return patterns, e.exact
}

// expander lists the texts that an expression matches.
type expander struct{ exact, failed, lowerOnly bool }

func (e *expander) texts(re *syntax.Regexp) []string {
	switch re.Op {
	case syntax.OpLiteral:
		text := string(re.Rune)
		switch {
		case strings.ContainsAny(text, "*"+beginMark+endMark+oneOrMore):
		case re.Flags&syntax.FoldCase == 0: // The parser also sets this flag for a class such as [Aa].
			return []string{text}
		case e.lowerOnly:
			return []string{strings.ToLower(text)}
		default:
			return e.spellings(text)
		}
	case syntax.OpEmptyMatch:
		return []string{""}
	case syntax.OpBeginText, syntax.OpBeginLine:
		return []string{beginMark}
	case syntax.OpEndText, syntax.OpEndLine:
		return []string{endMark}
	case syntax.OpCapture:
		return e.texts(re.Sub[0])
	case syntax.OpQuest:
		return append([]string{""}, e.texts(re.Sub[0])...)
	case syntax.OpAlternate:
		var all []string
		for _, sub := range re.Sub {
			all = append(all, e.texts(sub)...)
		}
		return e.failIfTooMany(all)
	case syntax.OpConcat:
		all := []string{""}
		for _, sub := range re.Sub {
			all = e.crossProduct(all, e.texts(sub))
		}
		return all
	case syntax.OpCharClass:
		if all := classMembers(re.Rune); all != nil {
			return all
		}
		e.exact = false
		return []string{oneOrMore}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		e.exact = false
		return []string{oneOrMore}
	case syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		return e.repetitionWildcard(re)
	}
	e.failed = true
	return nil
}

// crossProduct concatenates each beginning with each ending.
func (e *expander) crossProduct(beginnings, endings []string) []string {
	var all []string
	for _, ending := range endings {
		for _, beginning := range beginnings {
			all = append(all, beginning+ending)
		}
	}
	return e.failIfTooMany(all)
}

// spellings returns a text in every combination of lower and upper case.
func (e *expander) spellings(text string) []string {
	all := []string{""}
	for _, c := range text {
		cases := slices.Compact([]string{string(unicode.ToLower(c)), string(unicode.ToUpper(c))})
		if c > unicode.MaxASCII && len(cases) > 1 { // nginx and HAProxy match only the written case, which the parser has dropped.
			e.failed = true
		}
		all = e.crossProduct(all, cases)
	}
	return all
}

// repetitionWildcard returns the wildcard for a repetition such as .* or [a-z]+. It fails unless a dot or a class is repeated.
func (e *expander) repetitionWildcard(re *syntax.Regexp) []string {
	operand := re.Sub[0]
	for operand.Op == syntax.OpCapture {
		operand = operand.Sub[0]
	}
	anything := operand.Op == syntax.OpAnyChar || operand.Op == syntax.OpAnyCharNotNL
	switch {
	case !anything && operand.Op != syntax.OpCharClass:
		e.failed = true
		return nil
	case !anything || re.Op == syntax.OpRepeat:
		e.exact = false
	}
	if re.Op == syntax.OpStar {
		return []string{"*"}
	}
	return []string{oneOrMore}
}

func (e *expander) failIfTooMany(texts []string) []string {
	if len(texts) > maxPatterns {
		e.failed = true
		return nil
	}
	return texts
}

// Go's parser takes these for other cases of k and s, but nginx and HAProxy do not.
const (
	kelvinSign = '\u212a'
	longS      = '\u017f'
)

// classMembers lists the characters of a class, given as pairs of first and last rune. It returns nil if the class is too large, or has a
// character that a pattern cannot hold.
func classMembers(ranges []rune) []string {
	const maxMembers = 10
	var all []string
	for i := 0; i < len(ranges); i += 2 {
		for c := ranges[i]; c <= ranges[i+1]; c++ {
			if c == kelvinSign || c == longS {
				continue
			}
			if len(all) == maxMembers || c == '*' || c < ' ' {
				return nil
			}
			all = append(all, string(c))
		}
	}
	return all
}

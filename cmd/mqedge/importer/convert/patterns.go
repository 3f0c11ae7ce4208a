package convert

import (
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
)

// maxPatterns limits the patterns for one expression.
const maxPatterns = 64

const (
	begin = "\x02" // marks where a text begins
	end   = "\x03"
	some  = "\x01" // stands for at least one character
)

// Patterns returns patterns of mqedge for a regular expression, in which * stands for any characters. exact is false if they also match
// other texts. There are none if the expression needs more than that.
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
		text, begins := strings.CutPrefix(text, begin)
		text, ends := strings.CutSuffix(text, end)
		if !begins {
			text = "*" + text
		}
		if !ends {
			text += "*"
		}
		if rest, ok := strings.CutPrefix(text, some+"."); ok {
			text = "*." + rest // no name begins with a dot
		}
		if strings.Contains(text, some) {
			e.exact = false
		}
		text = strings.ReplaceAll(text, some, "*")
		for strings.Contains(text, "**") {
			text = strings.ReplaceAll(text, "**", "*")
		}
		if text == "" || strings.ContainsFunc(text, Control) { // such as a mark in the middle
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
		case strings.ContainsAny(text, "*"+begin+end+some):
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
		return []string{begin}
	case syntax.OpEndText, syntax.OpEndLine:
		return []string{end}
	case syntax.OpCapture:
		return e.texts(re.Sub[0])
	case syntax.OpQuest:
		return append([]string{""}, e.texts(re.Sub[0])...)
	case syntax.OpAlternate:
		var all []string
		for _, sub := range re.Sub {
			all = append(all, e.texts(sub)...)
		}
		return e.limited(all)
	case syntax.OpConcat:
		all := []string{""}
		for _, sub := range re.Sub {
			all = e.joined(all, e.texts(sub))
		}
		return all
	case syntax.OpCharClass:
		if all := characters(re.Rune); all != nil {
			return all
		}
		e.exact = false
		return []string{some}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		e.exact = false
		return []string{some}
	case syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		return e.repeated(re)
	}
	e.failed = true
	return nil
}

// joined returns each beginning with each ending.
func (e *expander) joined(beginnings, endings []string) []string {
	var all []string
	for _, ending := range endings {
		for _, beginning := range beginnings {
			all = append(all, beginning+ending)
		}
	}
	return e.limited(all)
}

// spellings returns a text in every combination of lower and upper case.
func (e *expander) spellings(text string) []string {
	all := []string{""}
	for _, c := range text {
		cases := slices.Compact([]string{string(unicode.ToLower(c)), string(unicode.ToUpper(c))})
		if c > unicode.MaxASCII && len(cases) > 1 { // nginx and HAProxy match only the written case, which the parser has dropped.
			e.failed = true
		}
		all = e.joined(all, cases)
	}
	return all
}

// repeated returns the text for any number of characters.
func (e *expander) repeated(re *syntax.Regexp) []string {
	of := re.Sub[0]
	for of.Op == syntax.OpCapture {
		of = of.Sub[0]
	}
	anything := of.Op == syntax.OpAnyChar || of.Op == syntax.OpAnyCharNotNL
	switch {
	case !anything && of.Op != syntax.OpCharClass:
		e.failed = true
		return nil
	case !anything || re.Op == syntax.OpRepeat:
		e.exact = false
	}
	if re.Op == syntax.OpStar {
		return []string{"*"}
	}
	return []string{some}
}

func (e *expander) limited(texts []string) []string {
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

// characters returns those of a small class, which is a list of ranges.
func characters(ranges []rune) []string {
	var all []string
	for i := 0; i < len(ranges); i += 2 {
		for c := ranges[i]; c <= ranges[i+1]; c++ {
			if c == kelvinSign || c == longS {
				continue
			}
			if len(all) == 10 || c == '*' || c < ' ' {
				return nil
			}
			all = append(all, string(c))
		}
	}
	return all
}

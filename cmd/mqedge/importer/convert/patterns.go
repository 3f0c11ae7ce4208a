package convert

import (
	"regexp/syntax"
	"slices"
	"strings"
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
func Patterns(expression string) (patterns []string, exact bool) {
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil, false
	}
	e := expander{exact: true}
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
type expander struct{ exact, failed bool }

func (e *expander) texts(re *syntax.Regexp) []string {
	switch re.Op {
	case syntax.OpLiteral:
		text := string(re.Rune)
		if re.Flags&syntax.FoldCase != 0 {
			text = strings.ToLower(text)
		}
		if !strings.ContainsAny(text, "*"+begin+end+some) {
			return []string{text}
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
			var longer []string
			for _, next := range e.texts(sub) {
				for _, text := range all {
					longer = append(longer, text+next)
				}
			}
			all = e.limited(longer)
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

// characters returns those of a small class, which is a list of ranges.
func characters(ranges []rune) []string {
	var all []string
	for i := 0; i < len(ranges); i += 2 {
		for c := ranges[i]; c <= ranges[i+1]; c++ {
			if len(all) == 10 || c == '*' || c < ' ' {
				return nil
			}
			all = append(all, string(c))
		}
	}
	return all
}

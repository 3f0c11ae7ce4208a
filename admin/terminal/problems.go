package terminal

import (
	"fmt"
	"strings"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
)

const (
	noProblems  = "no problems"
	unavailable = "the list of problems is unavailable, because this edge is too old to have one"

	// maxOfKind is how many problems of one kind the status shows. A failed network can make hundreds.
	maxOfKind = 5
	// maxInTop is how many lines top has for problems. They do not scroll.
	maxInTop = 3
)

// problems writes the edge's list of problems.
func (p *page) problems(s admin.Status) {
	if s.Attention == nil {
		p.olderProblems(s)
		return
	}
	if len(s.Attention) == 0 {
		p.line(0, noProblems)
	}
	seen := make(map[problem.Kind]int)
	for _, one := range s.Attention {
		if seen[one.Kind]++; seen[one.Kind] <= maxOfKind {
			p.text.WriteByte('\n')
			p.line(0, label(one, s.Time))
			p.line(4, one.Message)
			p.line(4, "remedy: "+one.Remedy)
		}
	}
	for _, one := range s.Attention {
		if more := seen[one.Kind] - maxOfKind; more > 0 {
			p.line(0, fmt.Sprintf("and %d more of the kind %s (--json lists them)", more, one.Kind))
			delete(seen, one.Kind)
		}
	}
}

// olderProblems writes the few failures that an edge without the list reports.
func (p *page) olderProblems(s admin.Status) {
	p.line(0, unavailable)
	if r := s.FailedReload; r != nil {
		p.hanging("RELOAD FAILED: ", strings.Join(r.Problems, "; "))
	}
	for _, text := range s.Problems {
		p.hanging("PROBLEM: ", text)
	}
}

func label(p admin.Problem, now time.Time) string {
	return fmt.Sprintf("%s %s, for %s", strings.ToUpper(string(p.Severity)), p.Kind, age(now.Sub(p.Since)))
}

// problemLines returns the beginning of the list for top.
func problemLines(s admin.Status, l look) (lines []string) {
	switch {
	case s.Attention == nil:
		return []string{l.paint(styleWarn, keepStart(unavailable, l.width))}
	case len(s.Attention) == 0:
		return []string{l.paint(styleOK, noProblems)}
	}
	for i, p := range s.Attention {
		text, style := label(p, s.Time)+": "+p.Message, styleWarn
		if p.Severity == problem.Critical {
			style = styleBad
		}
		if rest := len(s.Attention) - i; i == maxInTop-1 && rest > 1 {
			return append(lines, l.paint(style, keepStart(fmt.Sprintf("and %d more problems: see mqedge status", rest), l.width)))
		}
		lines = append(lines, l.paint(style, keepStart(admin.Printable(text), l.width)))
	}
	return lines
}

// Results of [Check], which are the exit codes of monitoring plugins.
const (
	CheckOK = iota
	CheckWarning
	CheckCritical
)

// Check returns the output and the result of a monitoring plugin: a line with the most severe problem, and then a line for each.
func Check(s admin.Status) (text string, result int) {
	switch {
	case s.Attention == nil:
		return "MQEDGE WARNING - " + unavailable + "\n", CheckWarning
	case len(s.Attention) == 0:
		return "MQEDGE OK - " + noProblems + "\n", CheckOK
	}
	worst, result := s.Attention[0], CheckWarning
	if worst.Severity == problem.Critical {
		result = CheckCritical
	}
	text = CheckLine(fmt.Sprintf("MQEDGE %s - %s: %s", strings.ToUpper(string(worst.Severity)), numtext.Count(len(s.Attention), "problem"), worst.Message))
	for _, p := range s.Attention {
		text += CheckLine(label(p, s.Time) + ": " + p.Message + "; " + p.Remedy)
	}
	return text, result
}

// CheckLine returns a text as one line of a monitoring plugin, in which a vertical bar would begin performance data.
func CheckLine(text string) string { return strings.ReplaceAll(admin.Printable(text), "|", "/") + "\n" }

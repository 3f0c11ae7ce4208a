package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/shellword"
	"github.com/mqedge/mqedge/internal/wordwrap"
)

const (
	maxWidth = 100         // columns of text; commands are not wrapped
	margin   = "         " // indentation below the severity
)

// sysctlFile is the file for kernel settings that survive a reboot.
const sysctlFile = "/etc/sysctl.d/60-mqedge.conf"

// loadConntrackAtBoot loads the module early. Otherwise nf_conntrack_max does not exist yet when the kernel settings are applied at boot,
// because a firewall loads the module later.
const loadConntrackAtBoot = "echo nf_conntrack > /etc/modules-load.d/mqedge.conf"

// Text returns the report for people: a paragraph for each finding, and a summary. Width is that of the terminal, or 0.
func (r Report) Text(width int) string {
	width = min(max(cmp.Or(width, maxWidth), 40), maxWidth)
	indented := func(text string) string { return wordwrap.Indented(printable(text), width-len(margin), margin) }
	var b strings.Builder
	var toPersist []Setting
	for _, f := range r.Findings {
		fmt.Fprintf(&b, "%-7s  %s\n", f.Severity, indented(f.What))
		if f.Why != "" {
			fmt.Fprintf(&b, "%s%s\n", margin, indented(f.Why))
		}
		for _, d := range f.Details {
			fmt.Fprintf(&b, "%s  %s\n", margin, wrapDetail(printable(d), width))
		}
		for _, s := range f.Sysctls {
			fmt.Fprintf(&b, "%s$ sysctl -w %s=%s\n", margin, s.Key, shellword.Quote(s.Value))
			if !slices.Contains(toPersist, s) { // two upstreams may need the same
				toPersist = append(toPersist, s)
			}
		}
		for _, c := range f.Commands {
			fmt.Fprintf(&b, "%s$ %s\n", margin, printable(c))
		}
		b.WriteByte('\n')
	}
	if toPersist != nil {
		fmt.Fprintln(&b, wordwrap.Indented("Kernel settings are lost at the next boot. To keep them, add these lines to "+sysctlFile+":",
			width, ""))
		for _, s := range toPersist {
			fmt.Fprintf(&b, "  %s = %s\n", s.Key, s.Value)
		}
		if slices.ContainsFunc(toPersist, func(s Setting) bool { return s.Key == conntrackMaxKey }) {
			fmt.Fprintln(&b, wordwrap.Indented("The line for nf_conntrack_max works at boot only if its module is loaded first:", width, ""))
			fmt.Fprintf(&b, "  $ %s\n", loadConntrackAtBoot)
		}
		b.WriteByte('\n')
	}
	verdict := "clean"
	if !r.Clean() {
		verdict = numtext.Count(r.count(Error), "error") + ", " + numtext.Count(r.count(Warning), "warning")
	}
	if n := r.count(Note); n > 0 {
		verdict += ", " + numtext.Count(n, "note")
	}
	fmt.Fprintln(&b, wordwrap.Indented(verdict+": checked "+strings.Join(r.Checked, ", "), width, ""))
	if r.PublishedTo != nil {
		fmt.Fprintln(&b, wordwrap.Indented("Test messages were published to "+strings.Join(r.PublishedTo, ", ")+"; --offline skips that.", width, ""))
	}
	if r.RSASigner != "" {
		fmt.Fprintln(&b, "RSA signer:", r.RSASigner)
	}
	return b.String()
}

// wrapDetail wraps a line of a list. It keeps the runs of spaces that separate its columns.
func wrapDetail(text string, width int) string {
	const deeper = margin + "    "
	var b strings.Builder
	for room := width - len(margin) - 2; utf8.RuneCountInString(text) > room; room = width - len(deeper) {
		end := strings.LastIndexByte(string([]rune(text)[:room+1]), ' ')
		if end <= 0 {
			break
		}
		b.WriteString(strings.TrimRight(text[:end], " ") + "\n" + deeper)
		text = strings.TrimLeft(text[end:], " ")
	}
	return b.String() + text
}

// printable replaces control characters, since names of processes and nodes may contain anything.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r >= 0x7f && r < 0xa0 || r == utf8.RuneError {
			return '?'
		}
		return r
	}, text)
}

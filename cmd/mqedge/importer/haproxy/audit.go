package haproxy

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// addRisk records a risk: a reason why, because of this line, mqedge could serve clients that HAProxy refuses. [importer.reportRisks]
// reports it for each frontend that the line affects.
func (l *line) addRisk(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(l.risks, text) {
		l.risks = append(l.risks, text)
	}
}

// classify looks up each line of a section in the [keywordTable], and records the line's risks and notes.
func (im *importer) classify(s *section) {
	scope := s.kind
	switch s.kind {
	case "defaults", "frontend", "backend", "listen":
		scope = "proxy"
	case "global", "resolvers":
	default:
		return
	}
	for _, l := range slices.Concat(s.lines, s.linesInsideIf) {
		words := l.words
		// The prefix no turns a keyword off, and default resets it. "no log" has its own row in the table.
		isTurnedOff := (words[0] == "no" || words[0] == "default") && len(words) > 1 && !l.begins("no", "log")
		if isTurnedOff {
			words = words[1:]
		}
		k, matchedWords := im.keywords.find(scope, words)
		isUnknown := k.class == risky && matchedWords == 0 // find treats unknown keywords as risky.
		if !isTurnedOff || isUnknown {
			l.recordKeyword(k, "")
		}
		l.checkArguments(k, words[matchedWords:])
		if kind, parameters := l.parameters(); kind != "" {
			for _, p := range im.keywords.parameters(kind, parameters) {
				l.recordParameter(p)
			}
		}
		controlsAccess := k.class == guard
		if l.insideIf && controlsAccess {
			l.addRisk("the importer cannot evaluate the .if around this line, so the line is skipped, and clients that it refuses are served")
		}
		for _, name := range l.unset {
			const text = "the variable %s is not set, so it is empty: run the import with HAProxy's environment"
			if controlsAccess || words[0] == "bind" {
				l.addRisk(text, convert.Quote(name))
			} else {
				im.note(l, text, convert.Quote(name))
			}
		}
	}
}

// recordKeyword records what skipping a keyword costs. Skipping a risky one may admit more clients, a limiting one fewer, and a noticeable
// one only changes how they are served.
func (l *line) recordKeyword(k keyword, prefix string) {
	switch {
	case k.class == risky:
		l.addRisk("%s%s", prefix, k.note)
	case k.class == noticeable && l.arg(slices.Index(l.words, k.name)+1) == "0": // 0 turns the feature off, so nothing is lost.
	case k.note != "":
		k.note = prefix + k.note
		l.keywordNotes = append(l.keywordNotes, k)
	}
}

func (l *line) recordParameter(p parameter) {
	l.recordKeyword(p.keyword, p.String()+": ")
	switch {
	case p.incomplete:
		l.addRisk("%s has no value: correct the line", p)
	case p.name == "verify" && !slices.Contains([]string{"none", "optional", "required"}, p.value):
		l.addRisk("%s is invalid, so certificates may not be verified: correct the line", p)
	}
}

// checkArguments finds words that HAProxy would not accept, such as a condition without its if, or a rule that lost its line break.
func (l *line) checkArguments(k keyword, args []string) {
	if l.isRule() {
		var condition []string
		if args, condition = cutCondition(args); len(condition) == 1 {
			l.addRisk("%s has no condition: correct the line", condition[0])
		}
	}
	if len(args) > k.args {
		l.addRisk("%s is not expected here and is skipped, so a rule may be lost: correct the line",
			convert.Quote(strings.Join(args[k.args:], " ")))
	}
	if l.begins("acl") && len(args) < 2 {
		l.addRisk("the ACL has no test: correct the line")
	}
}

func (l *line) isRule() bool {
	return slices.Contains([]string{"tcp-request", "tcp-response", "http-request", "http-response", "http-after-response", "use_backend", "redirect"}, l.words[0])
}

// cutCondition splits the words of a rule before if or unless.
func cutCondition(words []string) (args, condition []string) {
	if start := slices.IndexFunc(words, func(w string) bool { return w == "if" || w == "unless" }); start >= 0 {
		return words[:start], words[start:]
	}
	return words, nil
}

// parameters returns the parameters of a line and their scope in the keyword table, or "" if the keyword has none.
func (l *line) parameters() (scope string, words []string) {
	switch l.words[0] {
	case "bind":
		return "bind", l.from(2)
	case "ssl-default-bind-options":
		return "bind", l.from(1)
	case "server":
		return "server", l.from(3)
	case "server-template":
		return "server", l.from(4)
	case "default-server":
		return "server", l.from(1)
	}
	return "", nil
}

// affectingSections returns the sections that affect the clients of a frontend, apart from global.
func (im *importer) affectingSections(f *section) []*section {
	var all []*section
	for _, s := range append([]*section{f}, im.backendsOf(f)...) {
		for ; s != nil; s = s.defaults {
			all = append(append(all, s), im.resolversOf(s)...)
		}
	}
	return all
}

func (im *importer) resolversOf(s *section) []*section {
	var all []*section
	for _, l := range s.lines {
		if i := slices.Index(l.words, "resolvers"); i > 0 && im.resolvers[l.arg(i+1)] != nil && !slices.Contains(all, im.resolvers[l.arg(i+1)]) {
			all = append(all, im.resolvers[l.arg(i+1)])
		}
	}
	return all
}

func (im *importer) reportRisks(sections ...*section) {
	for _, s := range sections {
		for _, l := range slices.Concat([]*line{s.head}, s.lines, s.linesInsideIf) {
			for _, text := range l.risks {
				im.noteLooser(l, "%s", text)
			}
		}
	}
}

// reportKeywordNotes adds the notes that classify found for the lines of a section, or a single note if the section is not imported.
func (im *importer) reportKeywordNotes(s *section) {
	switch {
	case s.skipped:
	case s.kind == "peers":
		im.Detail(s.head.place(), peersDetail)
	case sectionNotes()[s.kind] != "":
		im.noteHarmless(s.head, sectionNotes()[s.kind])
	case s.kind == "backend" && !im.imported[s]:
		im.Detail(s.head.place(), "left out, because no imported frontend uses %s", convert.Quote(s.name))
	case s.kind == "resolvers" && !im.imported[s]:
		im.note(s.head, "skipped, so the system's resolver looks up the endpoints' names; if it cannot resolve one, add dns: {name: "+
			"…, port: …, resolver: …} to the upstream")
	default:
		for _, l := range s.lines {
			for _, k := range l.keywordNotes {
				switch k.class {
				case limiting:
					im.noteStricter(l, "%s", k.note)
				case noticeable:
					im.noteLost(l, k.name, "%s", k.note)
				case detailOnly:
					im.Detail(l.place(), "%s", k.note)
				default:
					im.noteHarmless(l, k.note)
				}
			}
		}
	}
	if s.kind == "defaults" { // Report its risks even if no frontend uses it.
		// Within im.Server, a risk drops only the listeners that the callback adds, here none.
		im.Server(func() { im.reportRisks(s) })
	}
}

// noteHarmless adds the note about a skipped line that does not affect access. It must be called after the import of all frontends.
func (im *importer) noteHarmless(l *line, text string) {
	// Debian's stock file has error pages in its defaults, but a frontend in mode tcp never sends one.
	if text == ownErrorPages && !im.servesHTTP() {
		im.Detail(l.place(), "%s", text)
		return
	}
	im.note(l, "%s", text)
}

func (im *importer) servesHTTP() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(im.Config.Listeners)), readsHeaders)
}

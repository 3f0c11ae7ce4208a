package haproxy

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
)

// textTest is a test of a text that clients send, for which mqedge has a condition.
type textTest struct {
	key      string // "": it is none
	patterns []string
	files    []string
	wider    bool // the patterns are for more texts than the test
	cased    bool // the test ignores case, unlike the patterns
}

func (t textTest) and(other textTest) textTest {
	return textTest{other.key, slices.Concat(t.patterns, other.patterns), slices.Concat(t.files, other.files), t.wider || other.wider, t.cased || other.cased}
}

// textOf parses the words of a test.
func (r *ruleReader) textOf(words []string) (t textTest) {
	subject, method := strings.ToLower(words[0]), "str"
	for _, suffix := range []string{"beg", "end", "sub", "dom", "reg"} {
		if before, after, found := strings.Cut(subject, "_"+suffix); found && (after == "" || after[0] == '(') {
			subject, method = before+after, suffix
		}
	}
	if subject == "ssl_fc_has_sni" && len(words) == 1 {
		return textTest{key: "sni", patterns: []string{"*"}}
	}
	key := textKey(subject)
	ignoresCase := key == "sni" || key == "host"
	values := words[1:]
	var files []string
	cased := false
	for len(values) > 0 && strings.HasPrefix(values[0], "-") {
		flag := values[0]
		values = values[1:]
		switch {
		case flag == "-i" && ignoresCase || flag == "--":
		case flag == "-i" && key == "path": // most applications distinguish case themselves
			cased = true
		case flag == "-m" && len(values) > 0:
			method, values = values[0], values[1:]
		case flag == "-f" && len(values) > 0 && key != "path":
			files, values = append(files, r.importer.File(values[0])), values[1:]
		default:
			return textTest{}
		}
	}
	t = textTest{key: key, files: files, cased: cased}
	switch {
	case key == "" || files != nil && method != "str":
		return textTest{}
	case method == "found" && len(values) == 0:
		t.patterns = []string{"*"}
	case len(values) == 0 && files == nil:
		return textTest{}
	}
	for _, value := range values {
		if host, _, hasPort := strings.Cut(value, ":"); key == "host" && hasPort && slices.Contains(values, host) {
			continue // mqedge compares hosts without their port
		}
		if key == "path" && method == "str" && strings.HasSuffix(value, "/") {
			return textTest{} // it would be all below it
		}
		patterns, exact := patternsFor(method, value, ignoresCase)
		if patterns == nil || slices.ContainsFunc(patterns, func(p string) bool { return !isPattern(key, p) }) {
			return textTest{}
		}
		t.patterns, t.wider = append(t.patterns, patterns...), t.wider || !exact
	}
	return t
}

// textKey returns the condition for a sample, or "".
func textKey(subject string) string {
	switch fetch, _, _ := strings.Cut(subject, ","); fetch {
	case "ssl_c_s_dn(cn)":
		return "client_cn"
	case "hdr(host)", "req.hdr(host)":
		return "host"
	case "path":
		return "path"
	}
	if key := hashKey(subject); key != "source_ip" {
		return key
	}
	return ""
}

func isPattern(key, pattern string) bool {
	switch {
	case pattern == "" || strings.ContainsFunc(pattern, convert.Control):
		return false
	case key == "sni" || key == "host":
		return !strings.ContainsAny(pattern, "/: ")
	case key == "path":
		return isPath(pattern)
	}
	return true
}

// patternsFor returns the patterns for a value and the way in which HAProxy compares it. exact is false if they are for more texts.
func patternsFor(method, value string, ignoresCase bool) (patterns []string, exact bool) {
	if method == "reg" {
		if ignoresCase {
			value = "(?i)" + value
		}
		return convert.Patterns(value)
	}
	if ignoresCase {
		value = strings.ToLower(value)
	}
	if strings.Contains(value, "*") {
		return nil, false
	}
	switch method {
	case "str":
		return []string{value}, true
	case "beg":
		return []string{value + "*"}, true
	case "end":
		return []string{"*" + value}, true
	case "sub":
		return []string{"*" + value + "*"}, true
	case "dom":
		value = strings.Trim(value, ".")
		return []string{value, "*." + value, value + ".*", "*." + value + ".*"}, true
	}
	return nil, false
}

var mapUse = regexp.MustCompile(`^%\[([^\]]+?)(?:,lower)?,map(?:_(str|ip))?\(([^,()]+)(?:,([^,()]*))?\)\]$`)

// mapEntries reads the map of a use_backend line: its lines, and the backend for all others.
func (im *importer) mapEntries(l *line) (subject string, entries [][]string, otherwise string, ok bool) {
	m := mapUse.FindStringSubmatch(l.arg(1))
	if m == nil || len(l.words) != 2 {
		return "", nil, "", false
	}
	data, err := contents(im.File(m[3]))
	if err != nil {
		return "", nil, "", false
	}
	for text := range strings.Lines(string(data)) {
		if words := strings.Fields(text); len(words) > 1 && words[0][0] != '#' {
			entries = append(entries, words)
		}
	}
	return strings.ToLower(m[1]), entries, m[4], true
}

// namesOf returns the backends that a use_backend line can lead to.
func (im *importer) namesOf(l *line) []string {
	if !strings.Contains(l.arg(1), "%[") {
		return []string{l.arg(1)}
	}
	_, entries, otherwise, _ := im.mapEntries(l)
	names := []string{otherwise}
	for _, e := range entries {
		names = append(names, e[1])
	}
	return names
}

// mapped returns where clients go if a map chooses for some of them.
func (im *importer) mapped(l *line, listener *configs.Listener, to leading) leading {
	subject, entries, otherwise, ok := im.mapEntries(l)
	key := textKey(subject)
	if !ok || subject != "src" && (key == "" || convert.Lacking(convert.TextRoute(key, []string{"*"}), listener) != "") {
		im.note(l, "where it leads is worked out for each connection, which mqedge does only for maps of names and addresses that it can read: its clients go %s", to.name())
		return to
	}
	im.note(l, "the map is copied into the routes: change them there from now on")
	var names []convert.Entry[string]
	var networks []convert.Entry[netip.Prefix]
	for _, e := range entries {
		p, isNetwork := network(e[0])
		switch b := im.backends[e[1]]; {
		case b == nil || b.refuses():
			im.note(l, "%s leads to %s, which is no backend with servers: these clients go %s", convert.Shown(e[0]), convert.Shown(e[1]), to.name())
		case subject == "src" && isNetwork:
			networks = append(networks, convert.Entry[netip.Prefix]{Key: p[0], To: e[1]})
		case subject != "src" && isPattern(key, e[0]) && !strings.Contains(e[0], "*"):
			names = append(names, convert.Entry[string]{Key: e[0], To: e[1]})
		}
	}
	var routes []routed
	for _, group := range convert.NetworkGroups(networks) {
		r := convert.AnyClient()
		for _, e := range group {
			r.Source = append(r.Source, e.Key)
		}
		routes = append(routes, routed{Route: r, to: im.backends[group[0].To]})
	}
	for _, group := range convert.NameGroups(names) {
		var patterns []string
		for _, e := range group {
			patterns = append(patterns, e.Key)
		}
		routes = append(routes, routed{Route: convert.TextRoute(key, patterns), to: im.backends[group[0].To]})
	}
	slices.Reverse(routes)
	if b := im.backends[otherwise]; b != nil && !b.refuses() {
		return leading{routes, b}
	}
	return leading{append(to.routes, routes...), to.rest}
}

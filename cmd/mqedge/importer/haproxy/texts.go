package haproxy

import (
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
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

func (t textTest) String() string { return convert.Quote(strings.Join(t.patterns, ", ")) }

// fits reports whether the routes of a listener can have the test.
func (t textTest) fits(l *configs.Listener) bool {
	if (t.key == "client_id" || t.key == "username") && l.Protocol != "mqtt" { // HAProxy finds no CONNECT within a WebSocket.
		return false
	}
	return t.key != "" && convert.Lacking(convert.TextRoute(t.key, []string{"*"}), l) == ""
}

// textOf parses the words of a test.
func (r *ruleReader) textOf(words []string) (t textTest) {
	subject, method := strings.ToLower(words[0]), "str"
	for _, suffix := range []string{"beg", "end", "sub", "dom", "dir", "reg"} {
		if before, after, found := strings.Cut(subject, "_"+suffix); found && (after == "" || after[0] == '(') {
			subject, method = before+after, suffix
		}
	}
	if subject == "ssl_fc_has_sni" && len(words) == 1 && r.listener.TLS != nil {
		return textTest{key: "sni", patterns: []string{"*"}}
	}
	// Without TLS and HTTP/2, a URL is the path and the query, unless the client takes HAProxy for a forward proxy.
	if subject == "url" && method == "beg" && r.listener.TLS == nil && readsRequests(r.listener) {
		subject = "path"
	}
	key := r.textKey(subject)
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
		patterns, exact := patternsFor(method, value, ignoresCase)
		if key == "path" {
			patterns = rooted(patterns)
		}
		if patterns == nil || slices.ContainsFunc(patterns, func(p string) bool { return !isPattern(key, p) }) {
			return textTest{}
		}
		t.patterns, t.wider = append(t.patterns, patterns...), t.wider || !exact
	}
	return t
}

// rooted returns patterns for the same paths that begin with a slash.
func rooted(patterns []string) (all []string) {
	for _, p := range patterns {
		rest, anyStart := strings.CutPrefix(p, "*")
		if anyStart {
			all = append(all, "/"+p)
		}
		if !anyStart || strings.HasPrefix(rest, "/") {
			all = append(all, rest)
		}
	}
	return all
}

var (
	hostSample = regexp.MustCompile(`^(req\.)?hdr\(host\)(,(lower|host_only|(field|word)\(1,:\)|regsub\(:\[0-9\]\+\$,\)))*$`)
	mqttSample = regexp.MustCompile(`^(req\.)?payload\(0,0\),mqtt_field_value\(connect,\w+\)$`)
)

// textKey returns the condition for a sample, or "". A converter that changes the text leaves none.
func (r *ruleReader) textKey(subject string) string {
	name, terminated := strings.TrimSuffix(subject, ",lower"), r.listener.TLS != nil
	switch {
	case subject == "ssl_c_s_dn(cn)" && terminated:
		return "client_cn"
	case subject == "path" || subject == "path,url_dec":
		return "path"
	case hostSample.MatchString(subject) && !r.hostChanged:
		return "host"
	case name == "ssl_fc_sni" && terminated, (name == "req.ssl_sni" || name == "req_ssl_sni") && !terminated, name == "fc_pp_authority":
		return "sni"
	case mqttSample.MatchString(subject):
		return hashKey(subject)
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
		return isPath(pattern) && !strings.Contains(pattern, "%") && path.Clean(pattern+"x") == pattern+"x" // Routes see the decoded and cleaned path.
	}
	return true
}

// patternsFor returns the patterns for a value and the way in which HAProxy compares it. exact is false if they are for more texts.
func patternsFor(method, value string, ignoresCase bool) (patterns []string, exact bool) {
	if method == "reg" {
		if ignoresCase {
			value = "(?i)" + value
		}
		return convert.Patterns(value, ignoresCase)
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
	case "dir":
		value = strings.Trim(value, "/")
		return []string{"*/" + value, "*/" + value + "/*"}, true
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

// mapped returns where clients go if a map chooses for them. HAProxy skips the later rules then, and uses fallback if the map names no backend.
func (r *ruleReader) mapped(l *line, later, fallback leading) leading {
	im := r.importer
	subject, entries, otherwise, ok := im.mapEntries(l)
	key := r.textKey(subject)
	if !ok || subject != "src" && !(textTest{key: key}).fits(r.listener) {
		im.differs(later.rest != nil || later.routes != nil, l,
			"this backend name is computed for each connection, which the importer supports only for readable maps of names or "+
				"addresses, so these clients %s", later.name())
		return later
	}
	im.note(l, "the entries of the map are copied into the routes: change them there from now on")
	var names []convert.Entry[string]
	var networks []convert.Entry[netip.Prefix]
	for _, e := range entries {
		switch p, isNetwork := network(e[0]); {
		case subject == "src" && isNetwork:
			networks = append(networks, convert.Entry[netip.Prefix]{Key: p[0], To: e[1]})
		case subject != "src" && isPattern(key, e[0]) && !strings.Contains(e[0], "*"):
			names = append(names, convert.Entry[string]{Key: e[0], To: e[1]})
		default:
			im.looser(l, "routes cannot express the entry %s, so its clients are routed like all others", convert.Quote(e[0]))
		}
	}
	lead := func(route configs.Route, name string) routed {
		b := im.backends[name]
		if b == nil {
			b = fallback.rest
		}
		if !r.serves(b) {
			r.noteRefused(l, name)
			route.Refuse, b = true, nil
		}
		return routed{Route: route, to: b}
	}
	var d decision
	for _, group := range convert.NetworkGroups(networks) {
		route := convert.AnyClient()
		for _, e := range group {
			route.Source = append(route.Source, e.Key)
		}
		d = append(d, lead(route, group[0].To))
	}
	for _, group := range convert.NameGroups(names) {
		var patterns []string
		for _, e := range group {
			patterns = append(patterns, e.Key)
		}
		d = append(d, lead(convert.TextRoute(key, patterns), group[0].To))
	}
	return append(d, lead(convert.AnyClient(), otherwise)).leading()
}

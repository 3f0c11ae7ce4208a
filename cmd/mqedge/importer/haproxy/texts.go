package haproxy

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// textTest is a test of a text that clients send, for which mqedge has a condition.
type textTest struct {
	key      string // "": it is none
	patterns []string
	files    []string
	wider    bool // the patterns are for more texts than the test
	cased    bool // the test ignores case, unlike the patterns

	skipped   []string // Routes cannot express these values, so the patterns are for fewer texts than the test.
	spaced    bool     // See [changedBySpace].
	oddHost   string   // See [comparison.oddSpelling].
	unmatched []unmatched
	copied    []copiedFile
}

func (t textTest) and(other textTest) textTest {
	return textTest{
		key: other.key, patterns: slices.Concat(t.patterns, other.patterns), files: slices.Concat(t.files, other.files),
		wider: t.wider || other.wider, cased: t.cased || other.cased, skipped: slices.Concat(t.skipped, other.skipped),
		oddHost: cmp.Or(t.oddHost, other.oddHost), unmatched: slices.Concat(t.unmatched, other.unmatched),
		copied: slices.Concat(t.copied, other.copied), spaced: t.spaced || other.spaced,
	}
}

// matchesNobody reports whether none of the values of the test can match in HAProxy.
func (t textTest) matchesNobody() bool {
	return t.key != "" && t.patterns == nil && t.files == nil && t.skipped == nil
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
	c := r.comparisonOf(subject)
	c.method = method
	files, values, ok := c.readFlags(words[1:])
	switch {
	case !ok || c.key == "" || files != nil && !c.supportsFiles():
		return textTest{}
	case c.method == "found" && len(values) == 0:
		return textTest{key: c.key, patterns: []string{"*"}}
	case len(values) == 0 && files == nil:
		return textTest{}
	}
	t = c.testOf(values)
	if tooManySpellings := c.key == "path" && c.ignoresCase && t.skipped != nil; tooManySpellings && c.converter == "" {
		c.ignoresCase = false // Most applications distinguish case themselves.
		t = c.testOf(values)
		t.cased = true
	}
	literalStar := func(value string) bool { return c.method != "reg" && strings.Contains(value, "*") }
	if slicesx.Count(t.skipped, literalStar) < len(t.skipped) {
		return textTest{}
	}
	for _, f := range files {
		t = t.and(r.importer.testOfFile(f))
	}
	return t
}

// readFlags applies the flags of a test, and returns its files and values. A flag has no effect on the files before it.
func (c *comparison) readFlags(words []string) (files []nameFile, values []string, ok bool) {
	for len(words) > 0 && strings.HasPrefix(words[0], "-") {
		flag := words[0]
		words = words[1:]
		switch {
		case flag == "--":
			return files, words, true
		case flag == "-i":
			c.ignoresCase = true
		case flag == "-m" && len(words) > 0:
			c.method, words = words[0], words[1:]
		case flag == "-f" && len(words) > 0:
			files, words = append(files, nameFile{words[0], *c}), words[1:]
		default:
			return nil, nil, false
		}
	}
	return files, words, true
}

// supportsFiles reports whether a route can compare the lines of a file in this way.
func (c comparison) supportsFiles() bool {
	return c.method == "str" && c.key != "path" && (c.ofHosts() || !c.anyCase())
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
	hostSample    = regexp.MustCompile(`^(req\.)?hdr\(host\)(,(host_only|(field|word)\(1,:\)|regsub\(:\[0-9\]\+\$,\)))*$`)
	caseConverter = regexp.MustCompile(`,(lower|upper)\b`)
	mqttSample    = regexp.MustCompile(`^(req\.)?payload\(0,0\),mqtt_field_value\(connect,\w+\)$`)
)

// comparisonOf returns the comparison of whole texts for a sample.
func (r *ruleReader) comparisonOf(sample string) comparison {
	c := comparison{method: "str"}
	converters := strings.Split(sample, ",")[1:]
	for _, name := range converters {
		switch name {
		case "lower", "upper":
			c.converter = name
		case "host_only":
			c.converter = "lower"
		}
	}
	if strings.HasPrefix(sample, "path,") || strings.Contains(sample, "payload(") { // Their other converters need the original case.
		sample = strings.TrimSuffix(sample, ","+c.converter)
	} else {
		sample = caseConverter.ReplaceAllString(sample, "")
	}
	c.key = r.textKey(sample)
	c.withPort = c.key == "host" && !strings.Contains(sample, ",")
	return c
}

// textKey returns the condition for a sample, or "". A converter that changes the text leaves none.
func (r *ruleReader) textKey(subject string) string {
	terminated := r.listener.TLS != nil
	switch {
	case subject == "ssl_c_s_dn(cn)" && terminated && r.listener.TLS.ClientAuth != "none":
		return "client_cn"
	case subject == "path" || subject == "path,url_dec":
		return "path"
	case hostSample.MatchString(subject) && !r.hostChanged:
		return "host"
	case subject == "ssl_fc_sni" && terminated, (subject == "req.ssl_sni" || subject == "req_ssl_sni") && !terminated:
		return "sni"
	case subject == "fc_pp_authority" && !terminated: // With TLS, mqedge would use the client's own name if the header has none.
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

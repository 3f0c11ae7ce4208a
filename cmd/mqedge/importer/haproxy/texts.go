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

// textTest is an HAProxy test of a text that the client sends, translated into a condition of mqedge's routes. The text is a TLS server
// name, a Host header, a path, a client id, a user name or the common name of a certificate. For example, the test in
//
//	acl europe req.ssl_sni -m end .eu.example.com
//
// becomes the key "sni" with the pattern "*.eu.example.com".
//
// This file uses HAProxy's terms. A sample, such as "req.ssl_sni,lower", says which text is tested. It consists of a fetch, which reads the
// text, and of optional converters, which change the text. The method, here "end", says how the text is compared with the values.
type textTest struct {
	key      string   // The condition of a route, such as sni, path or client_id. It is "" if routes cannot express the test.
	patterns []string // The values of the condition, in which * is a wildcard.
	files    []string // Files with more values, from "-f FILE". mqedge reads them itself, through a key such as sni_file.

	// The remaining fields record how the translation differs from HAProxy, or what else the operator should know. They become notes.

	// matchesMore means that the patterns match texts that HAProxy's test does not. For example, "path_reg ^/v[0-9]+/" becomes
	// /v*/*, which also matches /video/.
	matchesMore bool
	// needsExactCase means that HAProxy's test ignores case, but the patterns match only the spelling in the file, as for
	// "path_beg -i /administration".
	needsExactCase bool
	// inexpressible has the values that no pattern can express, so the patterns match fewer texts than HAProxy's test. For example,
	// "path /a*b" matches a literal asterisk in HAProxy.
	inexpressible []string

	spaceInSample    bool         // A space within the sample makes HAProxy misread the test. See [misreadAfterSpace].
	oddlySpelledHost string       // A host name that HAProxy matches only in an unusual spelling. See [comparison.oddSpelling].
	unmatched        []unmatched  // The values that never match in HAProxy, such as *.example.com, where * is not a wildcard.
	copied           []copiedFile // The files whose lines were copied into patterns, because mqedge would read them differently.
	fileErr          error        // Why a file makes the test untranslatable, or nil.
}

// merge returns a test that matches the values of both tests, which must be about the same text. For example, it combines the values in
// an ACL's line with the values in the ACL's file.
func (t textTest) merge(other textTest) textTest {
	return textTest{
		key:              other.key,
		patterns:         slices.Concat(t.patterns, other.patterns),
		files:            slices.Concat(t.files, other.files),
		matchesMore:      t.matchesMore || other.matchesMore,
		needsExactCase:   t.needsExactCase || other.needsExactCase,
		inexpressible:    slices.Concat(t.inexpressible, other.inexpressible),
		spaceInSample:    t.spaceInSample || other.spaceInSample,
		oddlySpelledHost: cmp.Or(t.oddlySpelledHost, other.oddlySpelledHost),
		unmatched:        slices.Concat(t.unmatched, other.unmatched),
		copied:           slices.Concat(t.copied, other.copied),
	}
}

// matchesNobody reports whether the test was understood, but none of its values can ever match in HAProxy. An example is "req.ssl_sni
// *.example.com", because HAProxy does not treat * as a wildcard.
func (t textTest) matchesNobody() bool {
	return t.key != "" && t.patterns == nil && t.files == nil && t.inexpressible == nil
}

func (t textTest) String() string { return convert.Quote(strings.Join(t.patterns, ", ")) }

// isRoutableIn reports whether the routes of a listener can use the test. For example, a listener with protocol tcp cannot test a path.
func (t textTest) isRoutableIn(l *configs.Listener) bool {
	// mqedge could read a CONNECT packet within a WebSocket, but HAProxy cannot, so a route would match clients that the ACL never did.
	if readsConnect := t.key == "client_id" || t.key == "username"; readsConnect && l.Protocol != "mqtt" {
		return false
	}
	return t.key != "" && convert.Lacking(convert.TextRoute(t.key, []string{"*"}), l) == ""
}

// parseTextTest translates the words of a test, which are a sample, optional flags and values, as in "hdr_end(host) -i .example.com". The
// result has no key if routes cannot express the test.
func (r *ruleReader) parseTextTest(words []string) (t textTest) {
	// A suffix is short for a method of comparison: "hdr_end(host)" means "hdr(host) -m end".
	subject, method := strings.ToLower(words[0]), "str"
	for _, suffix := range []string{"beg", "end", "sub", "dom", "dir", "reg"} {
		if before, after, found := strings.Cut(subject, "_"+suffix); found && (after == "" || after[0] == '(') {
			subject, method = before+after, suffix
		}
	}
	if subject == "ssl_fc_has_sni" && len(words) == 1 && r.listener.TLS != nil {
		return textTest{key: "sni", patterns: []string{"*"}}
	}
	// "url_beg /mqtt" means the same as "path_beg /mqtt" if the URL begins with the path. That holds without TLS and HTTP/2, unless the
	// client takes HAProxy for a forward proxy. With HTTP/2, the URL begins with the scheme and the host.
	urlBeginsWithPath := r.listener.TLS == nil && readsRequests(r.listener)
	if subject == "url" && method == "beg" && urlBeginsWithPath {
		subject = "path"
	}
	c := r.comparisonOf(subject)
	c.method = method
	files, values, ok := c.readFlags(words[1:])
	hasUnusableFiles := files != nil && !c.supportsFiles()
	switch {
	case !ok || c.key == "" || hasUnusableFiles:
		return textTest{}
	case c.method == "found" && len(values) == 0: // "req.ssl_sni -m found" is true for every client that sends a name.
		return textTest{key: c.key, patterns: []string{"*"}}
	case len(values) == 0 && files == nil:
		return textTest{}
	}
	t = c.testOf(values)
	// Routes compare paths case-sensitively, so "path -i /ws" needs a pattern for each spelling: /ws, /wS, /Ws and /WS. A long path has too
	// many spellings, and keeps only the spelling in the file.
	if tooManySpellings := c.key == "path" && c.ignoresCase && t.inexpressible != nil; tooManySpellings && c.converter == "" {
		c.ignoresCase = false // Most applications distinguish case themselves, so other spellings rarely reach anything.
		t = c.testOf(values)
		t.needsExactCase = true
	}
	// A value with a literal * can be dropped with a note, because hardly any client sends it. Any other missing value would change the
	// result for real clients, so the whole test then counts as untranslatable.
	hasLiteralStar := func(value string) bool { return c.method != "reg" && strings.Contains(value, "*") }
	if missesRealValues := slicesx.Count(t.inexpressible, hasLiteralStar) < len(t.inexpressible); missesRealValues {
		return textTest{}
	}
	for _, f := range files {
		ofFile := r.importer.testOfFile(f)
		if ofFile.fileErr != nil {
			return ofFile
		}
		t = t.merge(ofFile)
	}
	return t
}

// readFlags applies the flags that follow a sample to c, and returns the files and the values of the test. ok is false if a flag is not
// supported. As in HAProxy, a flag has no effect on the files before it: in "-f a.lst -i -f b.lst", only b.lst ignores case.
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

// supportsFiles reports whether a route can compare a text with the lines of a file as HAProxy does. That is true of "req.ssl_sni -i -f
// names.lst", but not of "req.ssl_sni -m end -f names.lst" or of "path -f paths.lst".
func (c comparison) supportsFiles() bool {
	comparesWholeText := c.method == "str"
	routesCanHandleCase := c.comparesHostNames() || !c.anyCase() // Routes ignore the case of host names, but of no other text.
	return comparesWholeText && c.key != "path" && routesCanHandleCase
}

// withLeadingSlash rewrites patterns for paths so that each begins with a slash, as routes require, and still matches the same paths. For
// example, "path_end /mqtt" gives the pattern */mqtt, which becomes the two patterns /*/mqtt and /mqtt.
func withLeadingSlash(patterns []string) (all []string) {
	for _, p := range patterns {
		rest, beginsWithStar := strings.CutPrefix(p, "*")
		if beginsWithStar {
			all = append(all, "/"+p)
		}
		if !beginsWithStar || strings.HasPrefix(rest, "/") {
			all = append(all, rest)
		}
	}
	return all
}

var (
	// hostSample matches the Host header, alone or with a converter that removes the port, as in "hdr(host),field(1,:)".
	hostSample = regexp.MustCompile(`^(req\.)?hdr\(host\)(,(host_only|(field|word)\(1,:\)|regsub\(:\[0-9\]\+\$,\)))*$`)
	// caseConverter matches the converters that change only the case of a text.
	caseConverter = regexp.MustCompile(`,(lower|upper)\b`)
	// mqttSample matches a field of the CONNECT packet, as in "req.payload(0,0),mqtt_field_value(connect,username)".
	mqttSample = regexp.MustCompile(`^(req\.)?payload\(0,0\),mqtt_field_value\(connect,\w+\)$`)
)

// comparisonOf returns how HAProxy compares a sample if the test has no flags, which is as a whole text. For example, "req.ssl_sni,lower"
// gives the key "sni" and the converter "lower".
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
	// The converters url_dec and mqtt_field_value need their input in its original case. So for a path or a payload, lower and upper are
	// understood only at the end: "path,url_dec,lower" can be translated, but "path,lower,url_dec" cannot.
	if needsOriginalCase := strings.HasPrefix(sample, "path,") || strings.Contains(sample, "payload("); needsOriginalCase {
		sample = strings.TrimSuffix(sample, ","+c.converter)
	} else {
		sample = caseConverter.ReplaceAllString(sample, "")
	}
	c.key = r.textKey(sample)
	c.withPort = c.key == "host" && !strings.Contains(sample, ",") // Each converter that hostSample permits removes the port.
	return c
}

// textKey returns the condition of routes that reads the same text as a sample does, such as "sni" for "ssl_fc_sni". It returns "" if there
// is no such condition, as for "path,regsub(a,b)", whose converter changes the text.
func (r *ruleReader) textKey(subject string) string {
	terminatesTLS := r.listener.TLS != nil
	switch {
	case subject == "ssl_c_s_dn(cn)" && terminatesTLS && r.listener.TLS.ClientAuth != "none":
		return "client_cn"
	case subject == "path" || subject == "path,url_dec":
		return "path"
	case hostSample.MatchString(subject) && !r.hostChanged:
		return "host"
	case subject == "ssl_fc_sni" && terminatesTLS, (subject == "req.ssl_sni" || subject == "req_ssl_sni") && !terminatesTLS:
		return "sni"
	case subject == "fc_pp_authority" && !terminatesTLS:
		// This is the server name in a PROXY header. A listener with TLS is excluded: if the header had no name, mqedge would use the name
		// from the TLS handshake, which HAProxy's test never sees.
		return "sni"
	case mqttSample.MatchString(subject):
		return configKeyOf(subject)
	}
	return ""
}

// isValidRouteValue reports whether a pattern is a usable value for the condition key of a route. For example, a pattern for host cannot
// have a port, as "example.com:8083" does.
func isValidRouteValue(key, pattern string) bool {
	switch {
	case pattern == "" || strings.ContainsFunc(pattern, convert.Control):
		return false
	case key == "sni" || key == "host":
		return !strings.ContainsAny(pattern, "/: ")
	case key == "path":
		// Routes see the decoded and cleaned path, so they would never match /a%20b or /a//b. The x lets a pattern end with a slash, which
		// Clean would remove.
		isDecodedAndClean := !strings.Contains(pattern, "%") && path.Clean(pattern+"x") == pattern+"x"
		return isPath(pattern) && isDecodedAndClean
	}
	return true
}

package haproxy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// In HAProxy, a sample such as "path,lower" is a fetch, which reads a value, followed by optional converters, which change it.

// unmatched is a value of an ACL or an entry of a map that never matches the clients for whom it was written.
type unmatched struct{ value, why string }

// noteUnmatched adds one note for each reason, because a file may have thousands of such values.
func (im *importer) noteUnmatched(l *line, all []unmatched) {
	var reasons []string
	values := map[string][]string{}
	for _, u := range all {
		if values[u.why] == nil {
			reasons = append(reasons, u.why)
		}
		values[u.why] = append(values[u.why], u.value)
	}
	for _, why := range reasons {
		im.note(l, "%s never matched in HAProxy, because %s; the import keeps that behaviour", firstOf(values[why]), why)
	}
}

// skippedNote returns the note about values that routes cannot express.
func skippedNote(values ...string) string {
	note := "routes cannot express " + firstOf(values) + ", so a client that sends exactly that is treated as if it were not listed"
	if slices.ContainsFunc(values, func(value string) bool { return strings.Contains(value, "*") }) {
		note += "; * never matched as a wildcard in HAProxy"
	}
	return note
}

// firstOf names the first value and counts the others.
func firstOf(values []string) string {
	first := quoteValue(values[0])
	if len(values) > 1 {
		return fmt.Sprintf("%s (and %d more)", first, len(values)-1)
	}
	return first
}

// quoteValue is like [convert.Quote], but also quotes a value with spaces.
func quoteValue(value string) string {
	quoted := convert.Quote(value)
	if quoted == value && strings.Contains(quoted, " ") {
		return `"` + quoted + `"`
	}
	return quoted
}

// whyEmpty returns why a fetch has no value for the clients of a bind line, or "".
func (r *ruleReader) whyEmpty(bind *line, fetch string) (why string) {
	options := bind.from(2)
	has := func(words ...string) bool {
		return slices.ContainsFunc(options, func(option string) bool { return slices.Contains(words, option) })
	}
	switch fetch {
	case "ssl_fc_sni", "ssl_fc_sni_end", "ssl_fc_sni_reg", "ssl_fc_has_sni", "ssl_c_verify":
		if !has("ssl") {
			return "does not terminate TLS"
		}
	case "ssl_c_used", "ssl_fc_has_crt", "ssl_c_s_dn", "ssl_c_i_dn", "ssl_c_serial", "ssl_c_sha1", "ssl_c_der":
		if !has("ssl") || !has("required", "optional", "crt-list") { // A crt-list can have its own verify.
			return "does not ask for client certificates"
		}
	case "req.ssl_sni", "req_ssl_sni":
		if has("ssl") || r.frontend.http() {
			return "does not pass TLS through"
		}
	case "fc_pp_authority", "fc_pp_unique_id", "fc_pp_tlv":
		if !has("accept-proxy") && !r.frontend.expectsProxy() {
			return "does not accept a PROXY header"
		}
	}
	return ""
}

// sampleIsAlwaysEmpty reports whether a sample, such as ssl_fc_sni without TLS, is empty for all clients of the listener. It adds a note
// only if the sample is also empty for the frontend's other listeners.
func (r *ruleReader) sampleIsAlwaysEmpty(l *line, sample string, comparesWithValues bool) bool {
	fetch := sample[:strings.IndexAny(sample+",", ",(")]
	boolean := slices.Contains([]string{"ssl_fc_has_sni", "ssl_fc_has_crt", "ssl_c_used"}, fetch)
	hasConverter := fetch != sample
	// A boolean may be 0 instead of empty, as ssl_c_used is for TLS without certificates. A test may match that 0.
	canMatchZero := boolean && (comparesWithValues || hasConverter)
	if r.binds == nil || canMatchZero {
		return false
	}
	why := r.whyEmpty(r.binds[0].line, fetch) // The binds of one listener have the same settings.
	if why == "" {
		return false
	}
	if !slices.ContainsFunc(r.frontend.ownLines("bind"), func(bind *line) bool { return r.whyEmpty(bind, fetch) == "" }) {
		why = fmt.Sprintf("%s %s %s", r.frontend.kind, convert.Quote(r.frontend.name), why)
		r.importer.noteUnmatched(l, []unmatched{{fetch, why}})
	}
	return true
}

func (s *section) expectsProxy() bool {
	expects := func(l *line) bool { return l.arg(2) == "expect-proxy" }
	return slices.ContainsFunc(s.ownLines("tcp-request"), expects) || s.defaults != nil && s.defaults.expectsProxy()
}

// misreadAfterSpace reports whether a space within a sample, as in "path, lower -m beg /a", changes the meaning of a test. HAProxy 2.6
// then mistakes the flags for values, and for "path" it also skips the converter. Other versions may differ, so the import translates the
// intended test, and adds a note. key is the route condition for the sample, or "".
func misreadAfterSpace(written []string, key string) bool {
	words := joinSample(written)
	if hasSpaceInSample := len(words) != len(written); key == "" || !hasSpaceInSample {
		return false
	}
	c := comparison{key: key, method: "str"}
	files, _, _ := c.readFlags(words[1:])
	needsIgnoreCase := c.ignoresCase && !c.comparesHostNames() // Routes ignore the case of host names anyway.
	needsFlags := files != nil || c.method != "str" || needsIgnoreCase
	return needsFlags || key == "path"
}

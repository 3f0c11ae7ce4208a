package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// sameURL matches the arguments with which a redirect changes only the scheme to https. Options may follow.
var sameURL = regexp.MustCompile(`^(code 30\d )?(scheme https|prefix https://%\[(req\.)?hdr\([hH]ost\)\]|` +
	`location https://%\[(req\.)?hdr\([hH]ost\)\]%(\[(capture\.req\.uri|pathq|url)\]|HU))( |$)`)

// redirectsToHTTPS reports whether a line redirects to the same URL with https, and returns its condition.
func (l *line) redirectsToHTTPS() (condition string, ok bool) {
	words := l.words
	if l.begins("http-request") {
		words = words[1:]
	}
	args, rest := cutCondition(words)
	hasLiteralSample := l.begins("redirect") && l.arg(1) != "scheme" // Only http-request evaluates %[…] in the target.
	return strings.Join(rest, " "), wordAt(args, 0) == "redirect" && !hasLiteralSample && sameURL.MatchString(strings.Join(args[1:], " "))
}

// httpsRedirectLine returns the line by which a frontend redirects all clients without TLS to https, or nil. For other conditions, see
// [ruleReader.isRoutableRedirect].
func (s *section) httpsRedirectLine() *line {
	if !s.http() {
		return nil
	}
	afterAllow := s.defaults.allLines("http-request", "allow") != nil
	for _, l := range s.lines {
		afterAllow = afterAllow || l.begins("http-request", "allow")
		condition, ok := l.redirectsToHTTPS()
		seesAllRequests := !afterAllow || l.begins("redirect") // allow skips later http-request rules, but not plain redirect lines.
		if ok && seesAllRequests &&
			slices.Contains([]string{"", "if !{ ssl_fc }", "if ! { ssl_fc }", "if { ssl_fc 0 }", "unless { ssl_fc }"}, condition) {
			return l
		}
	}
	return nil
}

// isRoutableRedirect reports whether a rule redirects to https, and routes of the listener can do the same.
func (r *ruleReader) isRoutableRedirect(each rule) bool {
	_, ok := each.line.redirectsToHTTPS()
	return ok && r.listener.TLS == nil && readsRequests(r.listener) && each.condition.routable(r.listener)
}

// noteRedirect adds the notes about a redirect rule that mqedge carries out differently.
func (r *ruleReader) noteRedirect(each rule) {
	if each.condition.boundsByAddress().possibly.Empty() {
		return
	}
	if !r.isRoutableRedirect(each) {
		if each.nonAddressExprs() == nil { // Otherwise servedAddresses says what becomes of the requests.
			r.importer.noteStricter(each.line, "mqedge cannot redirect in this way, so it refuses these requests")
		}
		return
	}
	changesURLFirst := func(l *line) bool { return changesRequests(l) && l.runsBefore(each.line) }
	if r.hostChanged || slices.ContainsFunc(r.section.lines, changesURLFirst) {
		r.importer.noteLost(each.line, "this redirect target", "mqedge redirects to the URL that the client has sent, and not to the one "+
			"that earlier rules have changed")
	}
	args, _ := cutCondition(each.line.words)
	for _, option := range []string{"drop-query", "keep-query", "append-slash", "set-cookie", "set-cookie-fmt", "clear-cookie"} {
		if slices.Contains(args, option) {
			r.importer.noteLost(each.line, option, "%s is not imported: mqedge redirects to the host, path and query of the request, and "+
				"sets no cookie", option)
		}
	}
}

// addRedirectListeners turns the binds without TLS into listeners that redirect to https, and returns the remaining binds.
func (im *importer) addRedirectListeners(f *section, binds []bind) (tlsBinds []bind) {
	var plain []bind
	for _, b := range binds {
		if b.tls == nil {
			plain = append(plain, b)
		} else {
			tlsBinds = append(tlsBinds, b)
		}
	}
	redirecting := f.upToRedirect()
	for _, group := range convert.Kinds(plain, sameSettings) {
		im.importListener(redirecting, redirecting, group, httpTraffic, noDefaultPort)
	}
	return tlsBinds
}

// runsBefore reports whether an http-request or redirect line runs before another one. HAProxy runs all http-request rules before the plain
// redirect lines, whatever their order in the file.
func (l *line) runsBefore(other *line) bool {
	if l.words[0] == other.words[0] {
		return l.at.Order < other.at.Order
	}
	return other.begins("redirect")
}

// upToRedirect returns a frontend as its clients without TLS see it: without the backends and rules that come after its
// [section.httpsRedirectLine].
func (s *section) upToRedirect() *section {
	redirect := s.httpsRedirectLine()
	isUnreached := func(l *line) bool {
		switch l.words[0] {
		case "use_backend", "default_backend", "server", "server-template":
			return true
		case "http-request", "redirect":
			return redirect.runsBefore(l)
		}
		return false
	}
	lines := slices.DeleteFunc(slices.Clone(s.lines), isUnreached)
	return &section{kind: s.kind, name: s.name, head: s.head, lines: lines, defaults: s.defaults, chosenBackends: map[*section]bool{}}
}

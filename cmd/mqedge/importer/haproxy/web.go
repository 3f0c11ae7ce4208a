package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// isWeb reports whether a frontend passes HTTP requests on to other applications than brokers and gRPC services, without changing them.
func (im *importer) isWeb(f *section) bool {
	if !im.readsHTTP(f) {
		return false
	}
	all := im.usableBackends(f)
	isWebApplication := func(b *section) bool { return !im.isWebSocketBackend(b) }
	if slices.ContainsFunc(all, im.isGRPCBackend) || !slices.ContainsFunc(all, isWebApplication) {
		return false
	}
	return !slices.ContainsFunc(append(all, f), (*section).hasUnsupportedRewrite)
}

// changesRequests reports whether endpoints get another path because of a line.
func changesRequests(l *line) bool {
	return l.words[0] == "reqrep" || l.words[0] == "http-request" && slices.ContainsFunc([]string{"set-path", "replace-path", "replace-uri", "set-uri", "set-query"}, func(action string) bool {
		return strings.HasPrefix(l.arg(1), action)
	})
}

// sameURL matches the arguments with which a redirect changes only the scheme to https.
var sameURL = regexp.MustCompile(`^(code 30\d )?(scheme https|prefix https://%\[(req\.)?hdr\([hH]ost\)\]|` +
	`location https://%\[(req\.)?hdr\([hH]ost\)\]%(\[(capture\.req\.uri|pathq|url)\]|HU))( |$)`)

// redirectsToHTTPS reports whether a line redirects to the same URL with https, and returns its condition.
func (l *line) redirectsToHTTPS() (condition string, ok bool) {
	words := l.words
	if l.begins("http-request") {
		words = words[1:]
	}
	args, rest := cutCondition(words)
	return strings.Join(rest, " "), wordAt(args, 0) == "redirect" && sameURL.MatchString(strings.Join(args[1:], " "))
}

// httpsRedirectLine returns the line by which a frontend redirects all clients without TLS to https, or nil. For other conditions, see
// [ruleReader.isRoutableRedirect].
func (s *section) httpsRedirectLine() *line {
	if !s.http() {
		return nil
	}
	afterAllow := false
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
	for _, group := range convert.Kinds(plain, sameSettings) {
		const wholeListener = ""
		l, comments := configs.DefaultListener(), map[string]string{wholeListener: im.Origin(group[0].line.place())}
		l.Protocol, l.Redirect = "http", "https"
		if l.Bind = im.claimAddresses(group); l.Bind == nil {
			continue
		}
		l.Freebind = needsFreebind(group)
		im.listenerTimeouts(f, f, group[0], &l, comments) // f stands in for the backend.
		im.AddListener(&l, comments)
	}
	return tlsBinds
}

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
	all := im.reachable(f)
	if slices.ContainsFunc(all, im.http2) || !slices.ContainsFunc(all, func(b *section) bool { return !im.webSocket(b) }) {
		return false
	}
	return !slices.ContainsFunc(append(all, f), (*section).rewrites)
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

// redirectsToHTTPS reports whether a line is such a redirect, and returns its condition.
func (l *line) redirectsToHTTPS() (condition string, ok bool) {
	words := l.words
	if l.begins("http-request") {
		words = words[1:]
	}
	args, rest := cutCondition(words)
	return strings.Join(rest, " "), at(args, 0) == "redirect" && sameURL.MatchString(strings.Join(args[1:], " "))
}

// toHTTPS returns the line by which a frontend redirects all clients without TLS to https, or nil. For other conditions, see
// [ruleReader.redirects].
func (s *section) toHTTPS() *line {
	if !s.http() {
		return nil
	}
	excepted := false // allow skips the later http-request rules.
	for _, l := range s.lines {
		excepted = excepted || l.begins("http-request", "allow")
		condition, ok := l.redirectsToHTTPS()
		if ok && (!excepted || l.begins("redirect")) &&
			slices.Contains([]string{"", "if !{ ssl_fc }", "if ! { ssl_fc }", "if { ssl_fc 0 }", "unless { ssl_fc }"}, condition) {
			return l
		}
	}
	return nil
}

// redirects reports whether a rule redirects to https, and routes of the listener can do the same.
func (r *ruleReader) redirects(each rule) bool {
	_, ok := each.line.redirectsToHTTPS()
	return ok && r.listener.TLS == nil && readsRequests(r.listener) && each.condition.routable(r.listener)
}

// redirect adds listeners that redirect for the binds without TLS, and returns the others.
func (im *importer) redirect(f *section, binds []bind) (others []bind) {
	var plain []bind
	for _, b := range binds {
		if b.tls == nil {
			plain = append(plain, b)
		} else {
			others = append(others, b)
		}
	}
	for _, kind := range convert.Kinds(plain, sameKind) {
		l, comments := configs.DefaultListener(), map[string]string{"": im.Origin(kind[0].from.place())}
		l.Protocol, l.Redirect = "http", "https"
		if l.Bind = im.claim(kind); l.Bind == nil {
			continue
		}
		l.Freebind = freebind(kind)
		im.listenerTimes(f, f, kind[0], &l, comments)
		im.AddListener(&l, comments)
	}
	return others
}

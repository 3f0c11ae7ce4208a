package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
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

// toHTTPS returns the line by which a frontend redirects all clients without TLS to https, or nil.
func (s *section) toHTTPS() *line {
	if !s.http() {
		return nil
	}
	for _, l := range s.lines {
		words := l.words
		if l.begins("http-request", "redirect") {
			words = words[1:]
		}
		if len(words) < 3 || words[0] != "redirect" || words[1] != "scheme" || words[2] != "https" {
			continue
		}
		_, condition, _ := strings.Cut(strings.Join(words, " "), " if ")
		if slices.Contains([]string{"", "!{ ssl_fc }", "! { ssl_fc }", "{ ssl_fc 0 }"}, condition) && (condition != "" || !slices.Contains(words, "if")) {
			if !slices.Contains(words, "unless") || strings.HasSuffix(l.text(), "unless { ssl_fc }") {
				return l
			}
		}
	}
	return nil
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

package haproxy

import (
	"slices"
	"strings"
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

package haproxy

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// mainBackend returns the backend that decides the protocol of a frontend, or nil and the reason why it cannot be imported.
func (im *importer) mainBackend(f *section) (*section, string) {
	all, name := im.usableBackends(f), f.last("default_backend").arg(1)
	switch {
	case len(all) > 0:
	case name != "" && im.backends[name] == nil:
		return nil, "there is no backend " + convert.Quote(name)
	case len(im.computedRules(f)) > 0:
		return nil, "the importer cannot tell which backends its use_backend rules choose"
	case f.redirects():
		return nil, "it only redirects requests, in a way that mqedge does not support: " +
			"keep HAProxy for this port, or http:// requests get no response"
	default:
		return nil, "it uses no backend that has servers"
	}
	preferred := []func(*section) bool{im.hasServers}
	if im.readsHTTP(f) && !im.isWeb(f) { // The frontend has gRPC backends, only WebSocket brokers, or an unsupported rewrite.
		isHookBackend := func(b *section) bool { return im.isGRPCBackend(b) && im.grpcKind(f, b) == hookTraffic }
		preferred = []func(*section) bool{isHookBackend, im.isWebSocketBackend, im.hasServers}
	}
	for _, wanted := range preferred {
		if i := slices.IndexFunc(all, wanted); i >= 0 {
			return all[i], ""
		}
	}
	return all[0], ""
}

// readsHTTP reports whether all clients of a frontend send HTTP, because it or all its backends have mode http.
func (im *importer) readsHTTP(f *section) bool {
	return f.http() || !slices.ContainsFunc(im.usableBackends(f), func(b *section) bool { return !b.http() })
}

// grpcKind returns hookTraffic if names, rules or comments suggest that a gRPC backend gets EMQX's hooks, and otherwise grpcTraffic.
func (im *importer) grpcKind(f, b *section) trafficKind {
	isOnlyBackend := len(im.usableBackends(f)) == 1
	texts := append([]string{b.name}, b.comments...)
	if isOnlyBackend {
		texts = append(append(texts, f.name), f.comments...)
	}
	for _, l := range f.lines {
		if isOnlyBackend || l.begins("use_backend", b.name) {
			texts = append(texts, l.text())
		}
	}
	if slices.ContainsFunc(texts, convert.NamesExHook) || slices.ContainsFunc(b.lines, func(l *line) bool { return convert.NamesExHook(l.text()) }) {
		return hookTraffic
	}
	return grpcTraffic
}

func (im *importer) hasServers(b *section) bool {
	if len(im.servers(b, dummyDefaultPort)) > 0 {
		return true
	}
	throwaway := configs.DefaultUpstream()
	return im.importServerTemplate(b, &throwaway) != nil
}

// canUse reports whether a listener can send clients to a backend. If not, those clients are refused: no other backend may get them.
func (r *ruleReader) canUse(b *section) bool {
	im := r.importer
	switch {
	case b == nil || b.isDisabledOrEmpty() || !im.hasServers(b):
		return false
	case r.traffic == grpcTraffic:
		return im.isGRPCBackend(b)
	case r.sharedWithGRPC: // Another ruleReader handles the frontend's gRPC backends.
		return !im.isGRPCBackend(b)
	case r.traffic == webSocketTraffic:
		// A sole backend was recognized as a broker together with its frontend, so it need not look like one by itself.
		return !r.hasSeveralOrRewritingBackends || im.isWebSocketBackend(b)
	}
	return true
}

// noteIfRefused adds a note if HAProxy serves the clients of a backend that mqedge refuses.
func (r *ruleReader) noteIfRefused(l *line, name string) {
	b := r.importer.backends[name]
	// If gRPC and HTTP share the frontend, each has a ruleReader, and one of the two takes any backend with servers.
	servedByEitherReader := r.sharedWithGRPC && b != nil && r.importer.hasServers(b)
	refusedByHAProxyToo := b.isDisabledOrEmpty() && !b.answersItself()
	if name != "" && !refusedByHAProxyToo && !r.canUse(b) && !servedByEitherReader {
		r.importer.noteStricter(l,
			"backend %s does not exist or has no servers for a listener with protocol %s, so its clients are refused",
			convert.Quote(name), r.listener.Protocol)
	}
}

func (im *importer) firstWebSocketBackend(f *section) *section {
	for _, b := range im.usableBackends(f) {
		if im.isWebSocketBackend(b) {
			return b
		}
	}
	return nil
}

// findMQTTPathBackends finds the backends that get requests with the usual path of MQTT over WebSocket.
func (im *importer) findMQTTPathBackends(sections []*section) {
	for _, f := range sections {
		if f.kind != "frontend" && f.kind != "listen" || !f.http() || !ruleEvidence(f).MQTTPath {
			continue
		}
		listener := configs.DefaultListener()
		listener.Protocol = "http"
		r := ruleReader{importer: im, listener: &listener, section: f}
		for _, l := range f.ownLines("use_backend") {
			for _, t := range r.parseCondition(l, l.from(2)).tests() {
				if t.text.key == "path" && slices.ContainsFunc(t.text.patterns, convert.MQTTPath) {
					im.getsMQTTPath[im.backends[l.arg(1)]] = true
				}
			}
		}
	}
}

// isWebSocketBackend reports whether a backend is for MQTT over WebSocket, regardless of its frontends.
func (im *importer) isWebSocketBackend(b *section) bool {
	if b == nil || im.isGRPCBackend(b) {
		return false
	}
	protocol, _ := im.evidenceWithoutFrontend(b).Protocol()
	return protocol == "mqtt_ws"
}

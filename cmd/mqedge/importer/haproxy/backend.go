package haproxy

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// backendOf returns the backend that decides the protocol of a frontend, or nil and the reason why it cannot be imported.
func (im *importer) backendOf(f *section) (*section, string) {
	all, name := im.reachable(f), f.last("default_backend").arg(1)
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
	if im.readsHTTP(f) && !im.isWeb(f) { // EMQX is what mqedge is for.
		hooks := func(b *section) bool { return im.http2(b) && im.callsOf(f, b) == hookCalls }
		preferred = []func(*section) bool{hooks, im.webSocket, im.hasServers}
	}
	for _, wanted := range preferred {
		if i := slices.IndexFunc(all, wanted); i >= 0 {
			return all[i], ""
		}
	}
	return all[0], ""
}

// readsHTTP reports whether all clients of a frontend send HTTP. A frontend in mode tcp gets that from backends in mode http.
func (im *importer) readsHTTP(f *section) bool {
	return f.http() || !slices.ContainsFunc(im.reachable(f), func(b *section) bool { return !b.http() })
}

// callsOf returns whether a backend for gRPC gets EMQX's hooks, judging by names, rules and comments.
func (im *importer) callsOf(f, b *section) callKind {
	alone := len(im.reachable(f)) == 1
	texts := append([]string{b.name}, b.comments...)
	if alone {
		texts = append(append(texts, f.name), f.comments...)
	}
	for _, l := range f.lines {
		if alone || l.begins("use_backend", b.name) {
			texts = append(texts, l.text())
		}
	}
	if slices.ContainsFunc(texts, convert.NamesExHook) || slices.ContainsFunc(b.lines, func(l *line) bool { return convert.NamesExHook(l.text()) }) {
		return hookCalls
	}
	return anyCalls
}

func (im *importer) hasServers(b *section) bool {
	return len(im.servers(b, 1)) > 0 || im.template(b, new(configs.DefaultUpstream())) != nil
}

// serves reports whether the clients of a listener can be sent to a backend. If they cannot, they are refused: no other backend may get them.
func (r *ruleReader) serves(b *section) bool {
	im := r.importer
	switch {
	case b == nil || b.refuses() || !im.hasServers(b):
		return false
	case r.calls == anyCalls:
		return im.http2(b)
	case r.shared:
		return !im.http2(b)
	case r.calls == websocket:
		return !r.routed || im.webSocket(b)
	}
	return true
}

// noteRefused adds a note if HAProxy serves the clients of a backend that mqedge refuses.
func (r *ruleReader) noteRefused(l *line, name string) {
	b := r.importer.backends[name]
	servedByOtherReader := r.shared && b != nil && r.importer.hasServers(b)
	if name != "" && !b.refuses() && !r.serves(b) && !servedByOtherReader {
		r.importer.noteStricter(l,
			"backend %s does not exist or has no servers for a listener with protocol %s, so its clients are refused",
			convert.Quote(name), r.listener.Protocol)
	}
}

// broker returns the first backend of a frontend for HTTP that is for MQTT over WebSocket, or nil.
func (im *importer) broker(f *section) *section {
	for _, b := range im.reachable(f) {
		if im.webSocket(b) {
			return b
		}
	}
	return nil
}

// findPaths finds the backends that get requests with the usual path of MQTT over WebSocket.
func (im *importer) findPaths(sections []*section) {
	for _, f := range sections {
		if f.kind != "frontend" && f.kind != "listen" || !f.http() || !rulesOf(f).MQTTPath {
			continue
		}
		listener := configs.DefaultListener()
		listener.Protocol = "http"
		r := ruleReader{importer: im, listener: &listener, section: f}
		for _, l := range f.own("use_backend") {
			for _, t := range r.condition(l, l.from(2)).tests() {
				if t.text.key == "path" && slices.ContainsFunc(t.text.patterns, convert.MQTTPath) {
					im.mqttPath[im.backends[l.arg(1)]] = true
				}
			}
		}
	}
}

// webSocket reports whether a backend is for MQTT over WebSocket, judging by itself.
func (im *importer) webSocket(b *section) bool {
	if b == nil || im.http2(b) {
		return false
	}
	protocol, _ := im.stream(&section{}, b, nil).Protocol()
	return protocol == "mqtt_ws"
}

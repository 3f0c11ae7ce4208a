package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// protocolEvidence collects the ports, names and rules from which the protocol of the frontend f is guessed. In mode tcp all backends
// count, and otherwise only mainBackend. If the listener l is nil, the ports and TLS come from f's bind lines.
func (im *importer) protocolEvidence(f, mainBackend *section, l *configs.Listener) convert.Stream {
	backends := []*section{mainBackend}
	if hasFrontend := f.head != nil; hasFrontend && !f.http() { // evidenceWithoutFrontend passes an empty f.
		backends = im.usableBackends(f)
	}
	st := ruleEvidence(f)
	st.Said = im.protocolFlag
	st.Names, st.HTTP = []string{f.name}, f.http() || mainBackend.http()
	for _, b := range backends {
		backend := im.backendEvidence(b)
		st.Behind = append(st.Behind, backend.Behind...) // The servers' ports. Front has the listener's.
		st.Names = append(st.Names, backend.Names...)
		st.TLSBehind = st.TLSBehind || backend.TLSBehind
		st.Passed = st.Passed || backend.Passed // TLS passthrough.
		st.WebSocket = st.WebSocket || backend.WebSocket
		st.MQTT = st.MQTT || backend.MQTT
		st.OnlyMQTT = st.OnlyMQTT || backend.OnlyMQTT // Rules not only read MQTT, but decide by it.
		st.MQTTPath = st.MQTTPath || backend.MQTTPath
	}
	if l != nil {
		st.TLS, st.Front = l.TLS != nil, convert.Ports(l.Bind)
		return st
	}
	for _, line := range f.ownLines("bind") {
		addresses, _ := bindAddresses(line.arg(1))
		st.Front, st.TLS = append(st.Front, convert.Ports(addresses)...), st.TLS || slices.Contains(line.from(2), "ssl")
	}
	return st
}

func (im *importer) evidenceWithoutFrontend(b *section) convert.Stream {
	return im.protocolEvidence(&section{}, b, nil)
}

func (im *importer) backendEvidence(b *section) convert.Stream {
	if cached, ok := im.evidenceCache[b]; ok {
		return cached
	}
	st := ruleEvidence(b)
	st.MQTTPath = st.MQTTPath || im.getsMQTTPath[b]
	var addresses []string
	for _, s := range b.ownLines("server") {
		if address, ok := serverAddress(s.arg(2), noDefaultPort); ok {
			addresses = append(addresses, address)
			if host, _, _ := strings.CutLast(address, ":"); strings.Trim(host, "0123456789.") != "" {
				st.Names = append(st.Names, host)
			}
		}
		st.TLSBehind = st.TLSBehind || slices.Contains(s.from(3), "ssl")
	}
	for _, s := range b.ownLines("server-template") {
		st.Names, st.TLSBehind = append(st.Names, s.arg(3)), st.TLSBehind || slices.Contains(s.from(4), "ssl")
		if address, ok := convert.Address(s.arg(3)); ok {
			addresses = append(addresses, address)
		}
	}
	for _, d := range b.allLines("default-server") {
		st.TLSBehind = st.TLSBehind || slices.Contains(d.words, "ssl")
	}
	st.Behind, st.Names = convert.Ports(addresses), append(st.Names, b.name)
	slices.Sort(st.Behind)
	st.Behind = slices.Compact(st.Behind) // Every listener with this backend scans the list.
	im.evidenceCache[b] = st
	return st
}

// ruleEvidence returns what the rules of a section say about the protocol.
func ruleEvidence(s *section) convert.Stream {
	st := convert.Stream{
		Passed: s.evaluates("req.ssl_sni", "req_ssl_sni", "req.ssl_hello_type", "req_ssl_hello_type", "req.ssl_ver", "req_ssl_ver", "req.ssl_alpn",
			"req.ssl_ec_ext", "req.ssl_st_ext"),
		MQTT: s.evaluates("mqtt_is_valid", "mqtt_field_value"),
	}
	for _, l := range s.lines {
		st.OnlyMQTT = st.OnlyMQTT || st.MQTT && l.isRule() && l.decides() && s.ruleEvaluates(l, "mqtt_is_valid", "mqtt_field_value")
		for _, test := range l.tests() { // Such as ["hdr(upgrade)", "-i", "websocket"]: a fetch, then flags and patterns.
			fetch, _, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(test[0]), "req."), ",")
			for i := 1; i < len(test); i++ {
				switch previousWord, pattern := test[i-1], test[i]; {
				case previousWord == "-f": // The pattern is a file name.
				case strings.HasPrefix(fetch, "hdr") && strings.HasSuffix(fetch, "(upgrade)"):
					st.WebSocket = st.WebSocket || strings.EqualFold(pattern, "websocket")
				case strings.HasPrefix(fetch, "path") || strings.HasPrefix(fetch, "url") && !strings.HasPrefix(fetch, "url_param"):
					st.MQTTPath = st.MQTTPath || convert.MQTTPath(pattern)
				}
			}
		}
	}
	return st
}

// decides reports whether a rule accepts, refuses or routes clients.
func (l *line) decides() bool {
	return l.begins("use_backend") || slices.Contains([]string{"accept", "reject", "silent-drop"}, l.arg(2))
}

// ruleEvaluates reports whether a rule uses one of these fetches or converters, itself or in an ACL of the section.
func (s *section) ruleEvaluates(rule *line, names ...string) bool {
	lines := []*line{rule}
	_, condition := cutCondition(rule.words)
	for _, word := range condition {
		lines = append(lines, s.ownLines("acl", strings.TrimLeft(word, "!"))...)
	}
	return slices.ContainsFunc(lines, func(l *line) bool {
		return slices.ContainsFunc(l.samples(), func(name string) bool { return slices.Contains(names, name) })
	})
}

// possibleBrokers returns the backends of a frontend for HTTP that may be brokers, but are imported as web applications.
func (im *importer) possibleBrokers(f *section) []*section {
	return slices.DeleteFunc(im.usableBackends(f), func(b *section) bool {
		return im.isWebSocketBackend(b) || !im.evidenceWithoutFrontend(b).Broker()
	})
}

// separatesMQTT reports whether a frontend has one backend for MQTT and another one for other clients.
func (im *importer) separatesMQTT(f *section) bool {
	return len(im.usableBackends(f)) > 1 &&
		slices.ContainsFunc(f.ownLines("use_backend"), func(l *line) bool { return f.ruleEvaluates(l, "mqtt_is_valid") })
}

// useAuto says how one listener serves both MQTT and MQTT over WebSocket. The import does not write these routes itself, because HAProxy's
// test of the first bytes does not select exactly the same clients.
const useAuto = "write protocol: auto, and replace the listener's upstream and routes with " +
	"routes: [{protocol: mqtt, upstream: NAME}, {protocol: mqtt_ws, upstream: NAME}]. Add an upstream for a backend that has none, and " +
	"repeat each backend's other conditions and access rules in the routes. If a tunnel, CDN or HTTP load balancer in front appends to " +
	"X-Forwarded-For, list it in websocket.trust_forwarded, or EMQX sees all its WebSocket clients at one address"

// sharesWithWebSocket reports whether a frontend in mode tcp seems to serve both MQTT and MQTT over WebSocket at one port. Either its
// backends show that, or it leads to a broker and has a backend for HTTP clients. A test of ALPN or of the first bytes is no such evidence,
// because it can also choose between two brokers, for example by the version of MQTT.
func (im *importer) sharesWithWebSocket(f *section) bool {
	backends := im.usableBackends(f)
	hasPortForEach := f.evaluates("dst_port")
	if len(backends) < 2 || im.readsHTTP(f) || hasPortForEach {
		return false
	}
	st := im.protocolEvidence(f, backends[0], nil)
	if _, reason := st.Protocol(); reason == convert.TLSPassed { // mqedge cannot see the protocol inside the encrypted stream.
		return false
	}
	hasBothKinds := slices.ContainsFunc(backends, im.isPlainMQTTBackend) && slices.ContainsFunc(backends, im.isWebSocketBackend)
	return hasBothKinds || st.Broker() && slices.ContainsFunc(f.ownLines("use_backend"), f.testsHTTP)
}

func (im *importer) isPlainMQTTBackend(b *section) bool {
	protocol, _ := im.evidenceWithoutFrontend(b).Protocol()
	return protocol == "mqtt"
}

// testsProtocol reports whether a rule asks which protocol a client speaks: with the predefined ACL HTTP, by ALPN, or by the first bytes.
func (s *section) testsProtocol(rule *line) bool {
	// A rule that reads the client id or the user name also fetches the payload, but it only chooses among MQTT clients.
	testsFirstBytes := s.ruleEvaluates(rule, "req.payload", "payload") && !s.ruleEvaluates(rule, "mqtt_field_value")
	return s.testsHTTP(rule) || testsFirstBytes || s.ruleEvaluates(rule, "ssl_fc_alpn")
}

// testsHTTP reports whether a rule asks whether a client speaks HTTP, with the predefined ACL or with the fetch behind it.
func (s *section) testsHTTP(rule *line) bool {
	_, condition := cutCondition(rule.words)
	usesPredefinedACL := slices.Contains(condition, "HTTP") || slices.Contains(condition, "!HTTP")
	return usesPredefinedACL || s.ruleEvaluates(rule, "req.proto_http", "req_proto_http")
}

func (im *importer) setProtocol(f, b *section, l *configs.Listener, traffic trafficKind, comments map[string]string) {
	switch traffic {
	case grpcTraffic:
		l.Protocol = "grpc"
		if l.TLS != nil {
			l.TLS.ALPN = nil // mqedge always offers h2
		}
		return
	case httpTraffic:
		if l.Protocol = "http"; im.firstWebSocketBackend(f) != nil || im.sharesWithGRPC(f) {
			l.Protocol = "auto"
			if l.TLS != nil {
				l.TLS.ALPN = nil // Protocol auto has its own ALPN list.
			}
		}
		return
	case webSocketTraffic:
		l.Protocol = "mqtt_ws"
		im.noteStricter(f.head, "mode http is imported as MQTT over WebSocket, so other HTTP requests are refused")
		return
	}
	evidence := im.protocolEvidence(f, b, l)
	guessed, reason := im.Draft.Protocol(evidence, l)
	l.Protocol = guessed
	switch {
	case l.Protocol == "mqtt" && (im.separatesMQTT(f) || im.sharesWithWebSocket(f)):
		im.noteStricter(f.head, "the rules send clients that do not speak MQTT to another backend, but protocol mqtt refuses them: "+
			"to serve WebSockets too, %s. For other HTTP requests, add a route with protocol: http", useAuto)
	case im.sharesWithWebSocket(f): // The usual note would suggest mqtt or mqtt_ws, and each of these refuses the other kind of client.
		im.note(f.head, "MQTT and WebSocket seem to share this port: to let mqedge tell them apart, %s", useAuto)
	default:
		im.NoteProtocol(f.head.place(), reason, comments)
	}
	if reason == convert.TLSPassed && im.protocolFlag == "mqtt" {
		im.note(f.head, "this frontend passes TLS through, so it keeps protocol tcp: mqedge cannot read MQTT inside the encrypted stream")
	}
}

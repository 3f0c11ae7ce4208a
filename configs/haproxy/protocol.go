package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
)

// stream collects the properties from which the protocol of a frontend is guessed.
func (im *importer) stream(f, b *section, l *configs.Listener) convert.Stream {
	backends := []*section{b}
	if !f.http() && f.head != nil {
		backends = im.reachable(f)
	}
	st := rulesOf(f)
	st.Said, st.Names, st.HTTP = im.protocol, []string{f.name}, f.http() || b.http()
	for _, b := range backends {
		of := im.evidenceOf(b)
		st.Behind, st.Names, st.TLSBehind = append(st.Behind, of.Behind...), append(st.Names, of.Names...), st.TLSBehind || of.TLSBehind
		st.Passed, st.WebSocket, st.MQTT = st.Passed || of.Passed, st.WebSocket || of.WebSocket, st.MQTT || of.MQTT
	}
	if l != nil {
		st.TLS, st.Front = l.TLS != nil, convert.Ports(l.Bind)
		return st
	}
	for _, line := range f.own("bind") {
		addresses, _ := bindAddresses(line.arg(1))
		st.Front, st.TLS = append(st.Front, convert.Ports(addresses)...), st.TLS || slices.Contains(line.words, "ssl")
	}
	return st
}

// evidenceOf returns what a backend says about the protocol.
func (im *importer) evidenceOf(b *section) convert.Stream {
	if known, is := im.evidence[b]; is {
		return known
	}
	st := rulesOf(b)
	st.WebSocket = st.WebSocket || im.mqttPath[b]
	var addresses []string
	for _, s := range b.own("server") {
		if address, ok := serverAddress(s.arg(2), 0); ok {
			addresses = append(addresses, address)
			if host := address[:strings.LastIndexByte(address, ':')]; strings.Trim(host, "0123456789.") != "" {
				st.Names = append(st.Names, host)
			}
		}
		st.TLSBehind = st.TLSBehind || slices.Contains(s.words, "ssl")
	}
	for _, s := range b.own("server-template") {
		st.Names = append(st.Names, s.arg(3))
		if address, ok := convert.Address(s.arg(3)); ok {
			addresses = append(addresses, address)
		}
	}
	for _, d := range b.under("default-server") {
		st.TLSBehind = st.TLSBehind || slices.Contains(d.words, "ssl")
	}
	st.Behind, st.Names = convert.Ports(addresses), append(st.Names, b.name)
	slices.Sort(st.Behind)
	st.Behind = slices.Compact(st.Behind) // since every listener that leads here looks at them
	im.evidence[b] = st
	return st
}

// rulesOf returns what the rules of a section say about the protocol.
func rulesOf(s *section) convert.Stream {
	return convert.Stream{
		Passed:    s.mentions("req.ssl_") || s.mentions("req_ssl_") || s.mentions("ssl_hello"),
		WebSocket: slices.ContainsFunc(s.lines, testsForWebSocket),
		MQTT:      s.mentions("mqtt_is_valid") || s.mentions("mqtt_field_value"),
	}
}

// testsForWebSocket reports whether a line compares what clients send with the word WebSocket or the path /mqtt. Only the patterns of
// tests count, because names of files, descriptions and health checks say nothing about clients.
func testsForWebSocket(l *line) bool {
	inTest := l.begins("acl")
	for i := 3; i < len(l.words); i++ { // A pattern follows at least "acl NAME SAMPLE".
		inTest = (inTest || l.words[i-2] == "{") && l.words[i-1] != "}"
		word := strings.ToLower(l.words[i])
		if inTest && l.words[i-1] != "-f" && (strings.Contains(word, "/mqtt") || strings.HasSuffix(word, "websocket")) {
			return true
		}
	}
	return false
}

func (im *importer) protocolOf(f, b *section, l *configs.Listener, calls callKind, comments map[string]string) {
	switch calls {
	case anyCalls:
		l.Protocol = "grpc"
		if l.TLS != nil {
			l.TLS.ALPN = nil // mqedge always offers h2
		}
		return
	case requests:
		if l.Protocol = "http"; im.broker(f) != nil {
			l.Protocol = "auto"
			if l.TLS != nil {
				l.TLS.ALPN = nil // mqedge chooses by what else a client offers
			}
		}
		return
	case websocket:
		l.Protocol = "mqtt_ws"
		im.stricter(f.head, "mode http is imported as MQTT over WebSocket, so other HTTP requests are refused")
		return
	}
	var why string
	if l.Protocol, why = im.stream(f, b, l).Protocol(); why != "" {
		comments[".protocol"] = why
	}
	if why == convert.TLSPassed && im.protocol == "mqtt" {
		im.note(f.head, "this frontend passes TLS through, so it keeps protocol tcp: mqedge cannot read MQTT inside the encrypted stream")
	}
}

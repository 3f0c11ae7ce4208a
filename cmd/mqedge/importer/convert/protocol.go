package convert

import (
	"slices"
	"strings"
	"unicode"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// Stream has the evidence from which a listener's protocol is guessed, because an nginx or HAProxy file rarely says what a port carries.
// The usual ports are 1883 and 8883 (TLS) for MQTT, and 8083 and 8084 (TLS) for WebSocket. 1884, 8884, 8000 and 9001 are ambiguous.
type Stream struct {
	Said          string   // The value of --protocol, or "".
	Front, Behind []int    // The listener's ports, and the endpoints' ports.
	Names         []string // The names of upstreams and hosts.
	TLS           bool     // The listener terminates TLS.
	TLSBehind     bool     // Connections to the endpoints use TLS.
	Passed        bool     // Directives such as ssl_preread inspect TLS that is passed through.
	MQTT          bool     // Directives read MQTT.
	OnlyMQTT      bool     // The MQTT directives refuse other clients, or choose the endpoints.
	WebSocket     bool     // Directives mention WebSocket.
	MQTTPath      bool     // Requests are selected by, or sent to, a path for which [MQTTPath] is true.
	HTTP          bool     // The proxy parses HTTP, which rules out TLS passthrough.
	UDP           bool     // There is no TCP port.
}

// Add adds the name and the port of a destination, which is a name with or without a port.
func (s *Stream) Add(destination string) {
	if host, rest, found := strings.CutLast(destination, ":"); found {
		digits, _, _ := strings.Cut(rest, "$") // A variable for the path may follow.
		if port, ok := Number(digits); ok {
			destination = host
			if !slices.Contains(s.Behind, port) {
				s.Behind = append(s.Behind, port)
			}
		}
	}
	if len(words(destination)) > 0 {
		s.Names = append(s.Names, destination)
	}
}

// Broker reports whether the listener may lead to a broker. An import that drops such a listener fails, unless the operator adds
// --accept-left-out. A false positive costs only that flag, so a TCP stream counts unless its ports belong to another service.
func (s Stream) Broker() bool {
	listenerPorts, endpointPorts := s.Front, s.Behind
	hasBrokerName := slices.ContainsFunc(s.Names, isBrokerName) && !slices.ContainsFunc(s.Names, isDashboardName)
	switch {
	case allPortsAre(endpointPorts, DashboardPort):
		return false
	case s.MQTT, s.MQTTPath, slices.ContainsFunc(endpointPorts, isMQTTPort), slices.ContainsFunc(endpointPorts, isWebSocketPort):
		return true
	case s.HTTP:
		return hasBrokerName || slices.Contains(endpointPorts, mosquittoWebSocketPort)
	case s.UDP:
		return hasBrokerName
	case slices.ContainsFunc(listenerPorts, isMQTTPort):
		return true
	}
	isOtherService := allPortsAre(endpointPorts, isOtherServicePort) || allPortsAre(listenerPorts, isOtherServicePort)
	isWebServer := allPortsAre(endpointPorts, isHTTPPort) && !hasBrokerName
	return !isOtherService && !isWebServer
}

// TLSPassed is the reason why a listener that does not terminate TLS has protocol tcp.
const TLSPassed = "TLS is passed through unchanged"

// mayBeMQTT is the reason why a listener has protocol tcp although nothing speaks against MQTT.
const mayBeMQTT = "if this is MQTT, write mqtt to enable the MQTT features"

// Protocol guesses the protocol of a listener. why is set if the operator should check the result. In doubt the protocol is tcp, which
// always works like the old proxy. The first matching rule applies:
//
//  1. TLS passthrough, as shown by directives, ports, or the words wss and mqtts in names: tcp, and why is TLSPassed.
//  2. The operator's choice, s.Said.
//  3. Directives for MQTT: mqtt. Directives that only read MQTT do not count if the endpoints' ports are for something else, because such
//     directives are often copied or inherited, and do no harm there.
//  4. Enough evidence of plain MQTT: mqtt. See [Stream.isMQTT].
//  5. Enough evidence of MQTT over WebSocket: mqtt_ws. See [Stream.isWebSocket].
//  6. tcp.
func (s Stream) Protocol() (protocol, why string) {
	listenerPorts, endpointPorts := s.Front, s.Behind
	hasPlaintextEndpoints := allPortsAre(endpointPorts, isPlainMQTTPort, isPlainWSPort)
	tlsByDirective := s.Passed
	tlsByEndpointPorts := allPortsAre(endpointPorts, isTLSPort) && !s.TLSBehind
	tlsByListenerPort := !hasPlaintextEndpoints && slices.ContainsFunc(listenerPorts, isTLSPort)
	tlsByName := !hasPlaintextEndpoints && !s.TLSBehind && slices.ContainsFunc(s.Names, isTLSName)
	if !s.TLS && !s.HTTP && (tlsByEndpointPorts || tlsByListenerPort || tlsByName || tlsByDirective) {
		return "tcp", TLSPassed
	}
	if operatorsChoice := s.Said; operatorsChoice != "" {
		return operatorsChoice, ""
	}
	neutralEndpoints := !slices.ContainsFunc(endpointPorts, isWebSocketPort) && !slices.ContainsFunc(endpointPorts, isOtherServicePort) &&
		!slices.ContainsFunc(endpointPorts, isHTTPPort)
	endpointsSuitPlainMQTT := neutralEndpoints && !slices.ContainsFunc(endpointPorts, isAmbiguousPort)
	mqttByDirective := s.OnlyMQTT || (s.MQTT && endpointsSuitPlainMQTT)
	webSocket, mayBeWebSocket := s.isWebSocket(neutralEndpoints)
	switch {
	case mqttByDirective, s.isMQTT(neutralEndpoints):
		return "mqtt", ""
	case webSocket:
		return "mqtt_ws", ""
	case slices.ContainsFunc(endpointPorts, isOtherServicePort), slices.ContainsFunc(listenerPorts, isOtherServicePort):
		return "tcp", ""
	case mayBeWebSocket:
		return "tcp", "if this is MQTT over WebSocket, write mqtt_ws to enable the MQTT features; if a tunnel, CDN or HTTP load " +
			"balancer in front appends to X-Forwarded-For, also list it in websocket.trust_forwarded, or EMQX sees all its clients at one address"
	}
	return "tcp", mayBeMQTT
}

// Protocol is [Stream.Protocol], corrected by probes. l.Bind must be set. With --ask, a file is imported twice. The first pass collects
// d.undecided, then the endpoints are probed, and the second pass gets the results in d.speakMQTT and d.speakOther.
func (d *Draft) Protocol(s Stream, l *configs.Listener) (protocol, why string) {
	protocol, why = s.Protocol()
	isGuess := protocol != "tcp" && s.Said == "" && !s.OnlyMQTT
	if isGuess && len(l.Bind) > 0 && slices.Contains(d.speakOther, l.Bind[0]) {
		return "tcp", "the endpoints respond in another protocol than " + protocol
	}
	isTCPForLackOfEvidence := why == mayBeMQTT
	needsProbe := isTCPForLackOfEvidence && s.Broker() && len(l.Bind) > 0
	if !needsProbe {
		return protocol, why
	}
	if slices.Contains(d.speakMQTT, l.Bind[0]) {
		return "mqtt", ""
	}
	d.undecided = append(d.undecided, l.Bind[0])
	return protocol, why
}

// NoteProtocol reports the reason that [Stream.Protocol] has given for a listener, as a comment and, if the evidence is unclear, as a note.
func (d *Draft) NoteProtocol(at Place, why string, comments map[string]string) {
	if why != "" {
		comments[".protocol"] = why
	}
	if why != "" && why != TLSPassed {
		d.Note(at, "the file does not show the protocol, so the listener has protocol tcp, which serves every client; %s", why)
	}
}

// isMQTT reports whether the listener is for plain MQTT. Endpoints on the ports that IANA has registered for it are enough. Any other port
// is also used for WebSocket or for other services, so it needs a second piece of evidence. neutralEndpoints means that no endpoint has a
// port for WebSocket, HTTP or another service.
func (s Stream) isMQTT(neutralEndpoints bool) bool {
	listenerPorts, endpointPorts := s.Front, s.Behind
	mentionsWebSocket := s.WebSocket || s.MQTTPath || slices.ContainsFunc(s.Names, isWebSocketName)
	if mentionsWebSocket || slices.ContainsFunc(listenerPorts, isWebSocketPort) || slices.Contains(listenerPorts, mosquittoWebSocketPort) {
		return false
	}
	listensOnMQTTPorts, hasBrokerName := allPortsAre(listenerPorts, isMQTTPort), slices.ContainsFunc(s.Names, isBrokerName)
	switch {
	case allPortsAre(endpointPorts, isMQTTPort) && allPortsAre(endpointPorts, isAmbiguousPort): // 1884 and 8884 are used for both.
		return allPortsAre(listenerPorts, mqtt.IsIANAPort)
	case allPortsAre(endpointPorts, isMQTTPort):
		return listensOnMQTTPorts || hasBrokerName || allPortsAre(endpointPorts, mqtt.IsIANAPort)
	}
	return neutralEndpoints && listensOnMQTTPorts && hasBrokerName && !slices.ContainsFunc(endpointPorts, isAmbiguousPort)
}

// isWebSocket reports whether the listener is surely, or possibly, for MQTT over WebSocket. One hint is rarely enough, because other
// services use the same ports and similar names.
func (s Stream) isWebSocket(neutralEndpoints bool) (sure, possible bool) {
	listenerPorts, endpointPorts := s.Front, s.Behind
	endpointsOnWebSocketPorts := allPortsAre(endpointPorts, isWebSocketPort)
	listensOnWebSocketPorts := neutralEndpoints && allPortsAre(listenerPorts, isWebSocketPort)
	mentionsWebSocket := s.WebSocket || s.MQTTPath || slices.ContainsFunc(s.Names, isWebSocketName)
	hasBrokerName := slices.ContainsFunc(s.Names, isBrokerName)
	switch {
	case endpointsOnWebSocketPorts:
		listensForWSS := s.TLS && allPortsAre(listenerPorts, isWSSPort)
		sure = hasBrokerName || mentionsWebSocket || allPortsAre(endpointPorts, isRabbitWebSocketPort) || listensForWSS
	case slices.ContainsFunc(endpointPorts, DashboardPort), slices.ContainsFunc(s.Names, isDashboardName):
	case s.HTTP:
		sureByPath := s.MQTTPath && (hasBrokerName || s.WebSocket)
		sureByName := hasBrokerName && (listensOnWebSocketPorts || s.WebSocket && !slices.ContainsFunc(endpointPorts, isOtherServicePort))
		sure = sureByPath || sureByName
	default: // A TCP stream that mentions WebSocket may carry plain MQTT too, so all hints must agree.
		sure = listensOnWebSocketPorts && mentionsWebSocket && hasBrokerName && !slices.ContainsFunc(endpointPorts, isMQTTPort)
	}
	return sure, endpointsOnWebSocketPorts || listensOnWebSocketPorts || mentionsWebSocket
}

// MQTTPath reports whether the last segment of a path, or of a pattern for paths, is mqtt. /zigbee2mqtt and /mqtt-admin are web applications.
func MQTTPath(path string) bool {
	path, _, _ = strings.Cut(path, "$") // That is the end of a pattern, or a variable.
	return strings.HasSuffix(strings.TrimRight(strings.ToLower(path), "/*?.()"), "/mqtt")
}

// allPortsAre reports whether each port passes at least one of the tests. It is false if there are no ports.
func allPortsAre(ports []int, kinds ...func(int) bool) bool {
	for _, port := range ports {
		if !slices.ContainsFunc(kinds, func(is func(int) bool) bool { return is(port) }) {
			return false
		}
	}
	return len(ports) > 0
}

// mosquittoWebSocketPort is the port that Mosquitto's examples use for WebSocket. Other services use it too.
const mosquittoWebSocketPort = 9001

// isAmbiguousPort reports whether Mosquitto, its Home Assistant add-on or HiveMQ often uses this port for WebSocket. These ports have
// other uses too.
func isAmbiguousPort(port int) bool {
	return port == mosquittoWebSocketPort || port == 1884 || port == 8884 || port == 8000
}

// isRabbitWebSocketPort reports whether RabbitMQ uses this port for MQTT over WebSocket.
func isRabbitWebSocketPort(port int) bool { return port == 15675 || port == 15676 }

// DashboardPort reports whether a port is that of EMQX's or RabbitMQ's dashboard, whose upstream often has a broker's name.
func DashboardPort(port int) bool { return port == 18083 || port == 18084 || port == 15672 }

// These match EMQX's default ports, variants such as 11883 for several nodes on one host, and RabbitMQ's WebSocket ports.

func isPlainMQTTPort(port int) bool { return port == 1884 || port%10000 == 1883 }
func isPlainWSPort(port int) bool {
	const dashboard = 18083
	return port == 15675 || (port%10000 == 8083 && port != dashboard)
}

func isMQTTSPort(port int) bool { return port == 8884 || port%10000 == 8883 }

// isWSSPort includes 18084, although that is also a [DashboardPort].
func isWSSPort(port int) bool { return port == 15676 || port%10000 == 8084 }

func isMQTTPort(port int) bool      { return isPlainMQTTPort(port) || isMQTTSPort(port) }
func isWebSocketPort(port int) bool { return isPlainWSPort(port) || isWSSPort(port) }
func isTLSPort(port int) bool {
	return isMQTTSPort(port) || isWSSPort(port) || port == 443 || port == 8443
}

// isHTTPPort reports whether a port is for HTTP. It may also be used for MQTT, with and without WebSocket.
func isHTTPPort(port int) bool { return port == 80 || port == 443 || port == 8443 }

// isOtherServicePort reports whether a port is for another service near a broker: its dashboard and API, databases, SSH.
func isOtherServicePort(port int) bool {
	return DashboardPort(port) || slices.Contains([]int{22, 25, 53, 3306, 5432, 5672, 6379, 8080, 8081, 9000, 9092, 27017}, port)
}

// isBrokerName reports whether a word of name begins with mqtt or a broker's name. Digits do not split words, so zigbee2mqtt fails.
func isBrokerName(name string) bool {
	parts := strings.FieldsFunc(strings.ToLower(name), func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	return slices.ContainsFunc([]string{"mqtt", "emq", "mosquitto", "hivemq", "vernemq", "nanomq", "rabbit"}, func(broker string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.HasPrefix(part, broker) })
	})
}

// isDashboardName reports whether a name is that of a web application, which may be a broker's.
func isDashboardName(name string) bool {
	first, _, _ := strings.Cut(name, ".") // The domain of a host says nothing about one of its ports.
	return slices.ContainsFunc(words(first), func(w string) bool {
		return slices.Contains([]string{"dashboard", "admin", "api", "ui", "console", "management", "explorer"}, w)
	})
}

func isWebSocketName(name string) bool {
	return slices.ContainsFunc(words(name), func(w string) bool { return w == "ws" || w == "wss" || strings.Contains(w, "websocket") })
}

func isTLSName(name string) bool {
	return slices.ContainsFunc(words(name), func(w string) bool { return w == "wss" || w == "mqtts" })
}

// NamesGRPC reports whether a name is that of a gRPC service.
func NamesGRPC(name string) bool {
	return NamesExHook(name) || slices.ContainsFunc(words(name), func(w string) bool { return w == "grpc" || w == "hook" || w == "hooks" })
}

// NamesExHook reports whether a text is about EMQX's hooks: a path of their calls, a name, or a comment.
func NamesExHook(text string) bool {
	text = strings.ToLower(text)
	return strings.Contains(text, "exhook") || strings.Contains(text, "hookprovider")
}

// words splits a name: mqtt-ws_2 is mqtt, ws.
func words(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(c rune) bool { return !unicode.IsLetter(c) })
}

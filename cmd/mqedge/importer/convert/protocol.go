package convert

import (
	"slices"
	"strings"
	"unicode"

	"github.com/mqedge/mqedge/configs"
)

// Stream has the properties of a listener from which its protocol is guessed.
type Stream struct {
	Said          string   // the protocol that the operator chose for all; "" for none
	Front, Behind []int    // the ports of the listener, and those of the endpoints
	Names         []string // of upstreams and hosts
	TLS           bool     // terminated at the listener
	TLSBehind     bool     // used for connections to the endpoints
	Passed        bool     // TLS is inspected and passed on
	MQTT          bool     // there are directives that read MQTT
	OnlyMQTT      bool     // they refuse other clients, or choose the endpoints
	WebSocket     bool     // there are directives about WebSocket
	MQTTPath      bool     // requests are selected by, or sent to, a path for which [MQTTPath] is true
	HTTP          bool     // it is parsed as HTTP, so TLS is not passed on
	UDP           bool     // it has no TCP port
}

// Add adds the name and the port of a destination, which is a name with or without a port.
func (s *Stream) Add(destination string) {
	if i := strings.LastIndexByte(destination, ':'); i >= 0 {
		digits, _, _ := strings.Cut(destination[i+1:], "$") // A variable for the path may follow.
		if port, ok := Number(digits); ok {
			destination = destination[:i]
			if !slices.Contains(s.Behind, port) {
				s.Behind = append(s.Behind, port)
			}
		}
	}
	if len(words(destination)) > 0 {
		s.Names = append(s.Names, destination)
	}
}

// Broker reports whether the clients may be those of a broker. It needs less evidence than [Stream.Protocol], because a mistake only asks the
// operator for a flag. A TCP stream counts unless its ports are those of another service.
func (s Stream) Broker() bool {
	named := slices.ContainsFunc(s.Names, namesBroker) && !slices.ContainsFunc(s.Names, namesDashboard)
	switch {
	case all(s.Behind, DashboardPort):
		return false
	case s.MQTT, s.MQTTPath, slices.ContainsFunc(s.Behind, mqttPort), slices.ContainsFunc(s.Behind, webSocketPort):
		return true
	case s.HTTP:
		return named || slices.Contains(s.Behind, mosquittoWebSocket)
	case s.UDP:
		return named
	case slices.ContainsFunc(s.Front, mqttPort):
		return true
	}
	return !all(s.Behind, otherPort) && !all(s.Front, otherPort) && (named || !all(s.Behind, httpPort))
}

// TLSPassed is the reason why a listener that does not terminate TLS has protocol tcp.
const TLSPassed = "TLS is passed through unchanged"

// mayBeMQTT is the reason why a listener has protocol tcp although nothing speaks against MQTT.
const mayBeMQTT = "if this is MQTT, write mqtt to enable the MQTT features"

// Protocol decides the protocol of a listener, because the configuration of a proxy for TCP does not contain it. why is set if an operator should
// check the result. In doubt it is tcp, which always works like the other program. The rules, in this order:
//
//  1. TLS that does not end here, by ports or the words wss and mqtts in names, can only be passed on: tcp, and why is
//     TLSPassed.
//  2. Directives for MQTT: mqtt. Those that only read it do not count if the ports of the endpoints are for something else, because they are
//     often copied or inherited, and do no harm there.
//  3. Enough evidence of plain MQTT: mqtt. See [Stream.mqtt].
//  4. Enough evidence of MQTT over WebSocket: mqtt_ws. See [Stream.webSocket].
//  5. tcp.
func (s Stream) Protocol() (protocol, why string) {
	endsHere := s.TLS || len(s.Behind) > 0 && all(s.Behind, plainMQTT, plainWebSocket)
	passed := all(s.Behind, secure) && !s.TLSBehind || !endsHere && slices.ContainsFunc(s.Front, secure) ||
		!endsHere && !s.TLSBehind && slices.ContainsFunc(s.Names, namesTLS)
	if !s.TLS && !s.HTTP && (passed || s.Passed) {
		return "tcp", TLSPassed
	}
	if s.Said != "" {
		return s.Said, ""
	}
	silent := !slices.ContainsFunc(s.Behind, webSocketPort) && !slices.ContainsFunc(s.Behind, otherPort) && !slices.ContainsFunc(s.Behind, httpPort)
	webSocket, doubtful := s.webSocket(silent)
	switch {
	case s.OnlyMQTT, s.MQTT && silent && !slices.ContainsFunc(s.Behind, oftenWebSocket), s.mqtt(silent):
		return "mqtt", ""
	case webSocket:
		return "mqtt_ws", ""
	case slices.ContainsFunc(s.Behind, otherPort), slices.ContainsFunc(s.Front, otherPort):
		return "tcp", ""
	case doubtful:
		return "tcp", "if this is MQTT over WebSocket, write mqtt_ws to enable the MQTT features; if a tunnel, CDN or HTTP load " +
			"balancer in front appends to X-Forwarded-For, also list it in websocket.trust_forwarded, or EMQX sees all its clients at one address"
	}
	return "tcp", mayBeMQTT
}

// Protocol is [Stream.Protocol] for a listener that has its addresses. Where the file leaves MQTT open, [Options.SpeakMQTT] decides.
// [Options.SpeakOther] overrules a guess, but neither the operator nor directives that refuse other clients.
func (d *Draft) Protocol(s Stream, l *configs.Listener) (protocol, why string) {
	protocol, why = s.Protocol()
	isGuess := protocol != "tcp" && s.Said == "" && !s.OnlyMQTT
	if isGuess && len(l.Bind) > 0 && slices.Contains(d.speakOther, l.Bind[0]) {
		return "tcp", "the endpoints respond in another protocol than " + protocol
	}
	if isOpen := why == mayBeMQTT && s.Broker() && len(l.Bind) > 0; !isOpen {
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

// mqtt reports whether the listener is for plain MQTT. Endpoints on the ports that IANA has registered for it are enough. Any other port is
// also used for WebSocket or for other services, so it needs a second piece of evidence. silent means that the ports of the endpoints say nothing.
func (s Stream) mqtt(silent bool) bool {
	if s.WebSocket || s.MQTTPath || slices.ContainsFunc(s.Names, namesWebSocket) || slices.ContainsFunc(s.Front, webSocketPort) || slices.Contains(s.Front, mosquittoWebSocket) {
		return false
	}
	front, broker := all(s.Front, mqttPort), slices.ContainsFunc(s.Names, namesBroker)
	switch {
	case all(s.Behind, mqttPort) && all(s.Behind, oftenWebSocket):
		return all(s.Front, registeredMQTT)
	case all(s.Behind, mqttPort):
		return front || broker || all(s.Behind, registeredMQTT)
	}
	return silent && front && broker && !slices.ContainsFunc(s.Behind, oftenWebSocket)
}

// webSocket reports whether the listener is for MQTT over WebSocket. Brokers have ports for it that others use too, and names can be about
// other services. silent means that the ports of the endpoints say nothing.
func (s Stream) webSocket(silent bool) (sure, doubtful bool) {
	behind, front := all(s.Behind, webSocketPort), silent && all(s.Front, webSocketPort)
	named := s.WebSocket || s.MQTTPath || slices.ContainsFunc(s.Names, namesWebSocket)
	broker := slices.ContainsFunc(s.Names, namesBroker)
	switch {
	case behind:
		sure = broker || named || all(s.Behind, rabbitWebSocket) || s.TLS && all(s.Front, secureWebSocket)
	case slices.ContainsFunc(s.Behind, DashboardPort), slices.ContainsFunc(s.Names, namesDashboard):
	case s.HTTP:
		sure = s.MQTTPath && (broker || s.WebSocket) || broker && (front || s.WebSocket && !slices.ContainsFunc(s.Behind, otherPort))
	default: // A stream may also carry plain MQTT, which a test for WebSocket even suggests.
		sure = front && named && broker && !slices.ContainsFunc(s.Behind, mqttPort)
	}
	return sure, behind || front || named
}

// MQTTPath reports whether the last segment of a path, or of a pattern for paths, is mqtt. /zigbee2mqtt and /mqtt-admin are web applications.
func MQTTPath(path string) bool {
	path, _, _ = strings.Cut(path, "$") // That is the end of a pattern, or a variable.
	return strings.HasSuffix(strings.TrimRight(strings.ToLower(path), "/*?.()"), "/mqtt")
}

func all(ports []int, kinds ...func(int) bool) bool {
	for _, port := range ports {
		if !slices.ContainsFunc(kinds, func(is func(int) bool) bool { return is(port) }) {
			return false
		}
	}
	return len(ports) > 0
}

// The ports are those of EMQX, and variants for several nodes on one host: 11883, 21883. 15675 and 15676 are those of RabbitMQ for MQTT over
// WebSocket.

// mosquittoWebSocket is the port that Mosquitto's examples use for WebSocket. Other services use it too.
const mosquittoWebSocket = 9001

// oftenWebSocket reports whether brokers other than EMQX often have a port for WebSocket, although it has other uses too: Mosquitto's, also
// as an add-on of Home Assistant, and HiveMQ's.
func oftenWebSocket(port int) bool {
	return port == mosquittoWebSocket || port == 1884 || port == 8884 || port == 8000
}

func rabbitWebSocket(port int) bool { return port == 15675 || port == 15676 }

// DashboardPort reports whether a port is that of EMQX's or RabbitMQ's dashboard, whose upstream often has a broker's name.
func DashboardPort(port int) bool { return port == 18083 || port == 18084 || port == 15672 }

func registeredMQTT(port int) bool { return port == 1883 || port == 8883 }

func plainMQTT(port int) bool { return port == 1884 || port%10000 == 1883 }
func plainWebSocket(port int) bool {
	return port == 8083 || port == 15675 || port >= 20000 && port%10000 == 8083
}

func secureMQTT(port int) bool      { return port == 8884 || port%10000 == 8883 }
func secureWebSocket(port int) bool { return port == 15676 || port%10000 == 8084 }

func mqttPort(port int) bool      { return plainMQTT(port) || secureMQTT(port) }
func webSocketPort(port int) bool { return plainWebSocket(port) || secureWebSocket(port) }
func secure(port int) bool {
	return secureMQTT(port) || secureWebSocket(port) || port == 443 || port == 8443
}

// httpPort reports whether a port is for HTTP. It may also be used for MQTT, with and without WebSocket.
func httpPort(port int) bool { return port == 80 || port == 443 || port == 8443 }

// otherPort reports whether a port is for another service near a broker: its dashboard and API, databases, SSH.
func otherPort(port int) bool {
	return DashboardPort(port) || slices.Contains([]int{22, 25, 53, 3306, 5432, 5672, 6379, 8080, 8081, 9000, 9092, 27017}, port)
}

// namesBroker reports whether a word of a name begins with that of the protocol or of a broker. Digits belong to words here, so zigbee2mqtt does not count.
func namesBroker(name string) bool {
	parts := strings.FieldsFunc(strings.ToLower(name), func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	return slices.ContainsFunc([]string{"mqtt", "emq", "mosquitto", "hivemq", "vernemq", "nanomq", "rabbit"}, func(broker string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.HasPrefix(part, broker) })
	})
}

// namesDashboard reports whether a name is that of a web application, which may be a broker's.
func namesDashboard(name string) bool {
	first, _, _ := strings.Cut(name, ".") // The domain of a host says nothing about one of its ports.
	return slices.ContainsFunc(words(first), func(w string) bool {
		return slices.Contains([]string{"dashboard", "admin", "api", "ui", "console", "management", "explorer"}, w)
	})
}

func namesWebSocket(name string) bool {
	return slices.ContainsFunc(words(name), func(w string) bool { return w == "ws" || w == "wss" || strings.Contains(w, "websocket") })
}

func namesTLS(name string) bool {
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

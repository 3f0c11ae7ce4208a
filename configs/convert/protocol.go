package convert

import (
	"slices"
	"strings"
	"unicode"
)

// Stream has the properties of a listener from which its protocol is guessed.
type Stream struct {
	Said          string   // the protocol that the operator chose for all; "" for none
	Front, Behind []int    // the ports of the listener, and those of the endpoints
	Names         []string // of upstreams and hosts
	TLS           bool     // terminated at the listener
	TLSBehind     bool     // used for connections to the endpoints
	Passed        bool     // TLS is inspected and passed on
	MQTT          bool     // there are directives about MQTT
	WebSocket     bool     // there are directives about WebSocket
	HTTP          bool     // it is parsed as HTTP, so TLS is not passed on
}

// TLSPassed is the reason why a listener that does not terminate TLS has protocol tcp.
const TLSPassed = "TLS is passed through unchanged"

// Protocol decides the protocol of a listener, because the configuration of a proxy for TCP does not contain it. why is set if an operator should
// check the result. In doubt it is tcp, which always works like the other program. The rules, in this order:
//
//  1. TLS that does not end here, by ports or the words wss and mqtts in names, can only be passed on: tcp, and why is
//     TLSPassed.
//  2. Directives for MQTT: mqtt.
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
	case s.MQTT, s.mqtt(silent):
		return "mqtt", ""
	case webSocket:
		return "mqtt_ws", ""
	case slices.ContainsFunc(s.Behind, otherPort), slices.ContainsFunc(s.Front, otherPort):
		return "tcp", ""
	case doubtful:
		return "tcp", "if this is MQTT over WebSocket, write mqtt_ws to enable the MQTT features"
	}
	return "tcp", "if this is MQTT, write mqtt to enable the MQTT features"
}

// mqtt reports whether the listener is for plain MQTT. Endpoints on the ports that IANA has registered for it are enough. Any other port is
// also used for WebSocket or for other services, so it needs a second piece of evidence. silent means that the ports of the endpoints say nothing.
func (s Stream) mqtt(silent bool) bool {
	if s.WebSocket || slices.ContainsFunc(s.Names, namesWebSocket) {
		return false
	}
	front, broker := all(s.Front, mqttPort), slices.ContainsFunc(s.Names, namesBroker)
	if all(s.Behind, mqttPort) {
		return front || broker || all(s.Behind, registeredMQTT)
	}
	return silent && front && broker && !slices.Contains(s.Behind, mosquittoWebSocket)
}

// webSocket reports whether the listener is for MQTT over WebSocket. Brokers have ports for it that others use too, and names can be about
// other services. silent means that the ports of the endpoints say nothing.
func (s Stream) webSocket(silent bool) (sure, doubtful bool) {
	port := all(s.Behind, webSocketPort) || silent && all(s.Front, webSocketPort)
	named := s.WebSocket || slices.ContainsFunc(s.Names, namesWebSocket)
	broker := slices.ContainsFunc(s.Names, namesBroker)
	sure = port && (named || broker || s.TLS && all(s.Front, secureWebSocket)) || s.WebSocket && broker && !slices.ContainsFunc(s.Behind, DashboardPort)
	return sure, port || named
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

// DashboardPort reports whether a port is that of EMQX's dashboard, whose upstream often has a broker's name.
func DashboardPort(port int) bool { return port == 18083 || port == 18084 }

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
	return DashboardPort(port) || slices.Contains([]int{22, 3306, 5432, 5672, 6379, 8080, 8081, 9000, 9092, 27017}, port)
}

func namesBroker(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc([]string{"mqtt", "emq", "mosquitto", "hivemq", "vernemq", "rabbit"}, func(word string) bool { return strings.Contains(name, word) })
}

func namesWebSocket(name string) bool {
	return slices.ContainsFunc(words(name), func(w string) bool { return w == "ws" || w == "wss" || strings.Contains(w, "websocket") })
}

func namesTLS(name string) bool {
	return slices.ContainsFunc(words(name), func(w string) bool { return w == "wss" || w == "mqtts" })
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

package refused

import (
	"fmt"
	"strings"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// ConnackName returns the name of the code in a CONNACK that refuses a client of this protocol level.
func ConnackName(level, code byte) string {
	const level311, firstRefusalOfLevel5 = 4, 0x80
	if code < firstRefusalOfLevel5 { // A broker without MQTT 5 answers every client with the codes of MQTT 3.1.1.
		level = level311
	}
	return mqtt.CodeName(level, code)
}

// ExplainConnack explains a CONNACK with which an endpoint refused the client. who names that endpoint in the text.
func ExplainConnack(who string, level, code byte) Explanation {
	name := ConnackName(level, code)
	return Explanation{fmt.Sprintf("%s refused with '%s'", who, name), remedyForConnack(name)}
}

// remedyForConnack uses the name of a code, because the versions of MQTT have different numbers for the same refusal.
func remedyForConnack(name string) string {
	switch strings.ToLower(name) {
	case "bad user name or password", "not authorized":
		return "check the user name and password at EMQX"
	case "bad authentication method":
		return "use an authentication method that EMQX is configured for"
	case "banned":
		return "see the list of banned clients in EMQX"
	case "identifier rejected", "client identifier not valid":
		return "use another client id"
	case "unacceptable protocol version", "unsupported protocol version":
		return "use another version of MQTT in the client"
	case "malformed packet", "protocol error":
		return "see EMQX's log for the mistake in the CONNECT packet, and correct the client"
	case "packet too large":
		return "make the client's CONNECT packet smaller, or raise mqtt.max_packet_size in EMQX"
	case "topic name invalid", "payload format invalid", "retain not supported", "qos not supported":
		return "check the topic, payload, QoS and retain flag of the client's will message"
	case "quota exceeded":
		return "check the number of sessions that EMQX's licence and the client's namespace allow"
	case "use another server", "server moved":
		return "check whether the EMQX node is being evacuated or rebalanced"
	}
	return "check EMQX's log and its limits"
}

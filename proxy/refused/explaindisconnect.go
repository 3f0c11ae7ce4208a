package refused

import (
	"fmt"
	"strings"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// ExplainDisconnect explains the code of a DISCONNECT that an endpoint has sent. who names that endpoint in the text.
func ExplainDisconnect(who string, code byte) Explanation {
	name := mqtt.Disconnect{Code: code}.Name()
	return Explanation{fmt.Sprintf("%s disconnected the client with '%s'", who, name), remedyForDisconnect(name)}
}

// RemedyKeepAlive is the remedy for a missed keepalive.
const RemedyKeepAlive = "check the device's power and network, whether it hangs or sends no pings, and whether a NAT drops idle connections"

func remedyForDisconnect(name string) string {
	switch strings.ToLower(name) {
	case "session taken over":
		return "unless the device itself had reconnected, another one has the same client id and needs its own"
	case "administrative action":
		return "find out who kicked it in EMQX's dashboard, API or command line"
	case "not authorized":
		return "check its topics against EMQX's authorization rules, and whether its credentials have expired"
	case "packet too large":
		return "send smaller messages, or raise mqtt.max_packet_size in EMQX"
	case "keep alive timeout":
		return RemedyKeepAlive
	case "malformed packet", "protocol error", "topic filter invalid", "topic name invalid", "topic alias invalid", "payload format invalid":
		return "see EMQX's log for the mistake in the packet, and correct the client"
	case "receive maximum exceeded", "message rate too high", "quota exceeded":
		return "publish more slowly, or raise the limit in EMQX"
	case "retain not supported", "qos not supported":
		return "change the client's messages, or allow that feature in EMQX"
	case "use another server", "server moved":
		return remedyForConnack(name)
	}
	return "see EMQX's log"
}

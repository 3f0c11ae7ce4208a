package proxy

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// explanation says in plain words why a client was not served, and what an operator can do. The remedy is one of a few texts, since
// refusals with the same one are of one kind; see [refused.History].
type explanation struct{ what, remedy string }

func (x explanation) String() string {
	if x.remedy == "" {
		return x.what
	}
	return x.what + "; " + x.remedy
}

// explain explains a refusal. The setup has not ended.
func (c *conn) explain(r *refusal) explanation {
	s := c.setup.settings
	switch r.reason {
	case reasonDenied:
		return explainDenied(s, c.from().Addr())
	case reasonBlocked:
		return explanation{"an operator keeps this client out", "mqedge kick --list shows until when, and --undo lets it in"}
	case reasonMaxConnections:
		return explanation{fmt.Sprintf("the listener has %d connections, as many as max_connections allows", s.MaxConnections), "raise max_connections, or add an edge"}
	case reasonMaxPerIP:
		return explanation{
			fmt.Sprintf("the address has %d connections, as many as max_connections_per_ip allows", s.MaxConnectionsPerIP),
			"raise it, or list the address in unlimited if many devices share it",
		}
	case reasonMaxHalfOpen:
		return explanation{"too many clients were connecting, and this one was too slow", "check whether this is an attack, or raise max_half_open"}
	case reasonConnectRate:
		return explanation{"more clients connect than connect_rate allows, and its queue was full or the wait too long", "the client can try again; a longer queue prevents this"}
	case reasonHandshakeRate:
		return explanation{"more clients connect than tls.full_handshakes allows, and its queue was full or the wait too long", "the client can try again; a longer queue prevents this"}
	case reasonProxyTimeout:
		return explanation{"the peer is in proxy_protocol.trust, but sent no complete PROXY header in time", remedyProxyHeader}
	case reasonProxyInvalid:
		return explanation{r.text(), remedyProxyHeader}
	case reasonProxyUntrusted:
		return explanation{"the client sent a PROXY header, and " + r.text(), "add the address if it is your load balancer"}
	case reasonTLSTimeout:
		return explanation{"the TLS handshake was not complete in time", "check the client's network, and whether it uses TLS; handshake_timeout can be longer"}
	case reasonTLSFailed:
		return c.explainTLS(r.err)
	case reasonTLSRequired:
		return explanation{"the client does not use TLS, which this listener requires", "turn on TLS in the client"}
	case reasonUnknownProtocol:
		return explanation{r.text(), "check the client's protocol and port"}
	case reasonConnectTimeout:
		return explanation{"the client connected, but sent no complete CONNECT packet in time", "check the client's protocol and network; mqtt.connect_timeout can be longer"}
	case reasonConnectTooLarge:
		return explanation{"CONNECT is too large: " + r.text(), "raise mqtt.max_connect_size"}
	case reasonMalformedConnect:
		return explainMalformed(r)
	case reasonNotMQTT:
		return explanation{r.text(), "check the client's protocol and port"}
	case reasonNotWebSocket:
		return explanation{r.text(), "this listener is for MQTT over WebSocket: check the client's protocol and port"}
	case reasonClientGone:
		return c.explainGone(r)
	case reasonNoRoute:
		return explanation{"the client meets the conditions of no route, or of one that refuses", remedyNoRoute}
	case reasonNoEndpoint, reasonConnectFailed, reasonDeclined, reasonLocalLimit:
		return c.explainUnserved(r)
	}
	return explainClosed(r.reason, r.err)
}

const (
	remedyNoRoute     = "add a route for it, or an upstream to the listener"
	remedyProxyHeader = "turn on the PROXY protocol at the load balancer, or take the address out of proxy_protocol.trust"
)

// text returns the details.
func (r *refusal) text() string {
	if r.err == nil {
		return strings.ReplaceAll(r.reason, "_", " ")
	}
	return r.err.Error()
}

func explainDenied(s *Settings, client netip.Addr) explanation {
	if s.Deny != nil && s.Deny.Match(client) {
		return explanation{"the address is in deny", "take it out of the listener's deny or deny_file if the client may connect"}
	}
	return explanation{"the address is not in allow", "add it to the listener's allow or allow_file if the client may connect"}
}

func explainMalformed(r *refusal) explanation {
	if unknown, ok := errors.AsType[*mqtt.LevelError](r.err); ok {
		return explanation{fmt.Sprintf("the client uses version %d of %s, which does not exist", unknown.Level, unknown.Protocol), "use MQTT 3.1, 3.1.1 or 5"}
	}
	return explanation{r.text(), "update the client's MQTT library"}
}

// explainGone explains why a client may have closed its connection, by what it had sent before.
func (c *conn) explainGone(r *refusal) explanation {
	s, t := c.setup.settings, c.tls()
	switch {
	case errors.Is(r.err, errClientLeft), errors.Is(r.err, errSilentClient), errors.Is(r.err, errLeftQueue):
		return explanation{r.text(), "if it gives up too early, give it more time to connect"}
	case c.connect.level != 0:
		return explanation{"the client closed the connection before its CONNACK", "if it gives up too early, give it more time to connect"}
	case s.TLS != nil && t != nil && !t.complete():
		return explanation{"the client closed the connection during the TLS handshake", "check that it trusts the server's certificate, and that the certificate has the name it connects to"}
	case s.TLS != nil && t == nil, c.received == 0:
		return explanation{"the client closed the connection without sending anything", "nothing, if it is a port scan or the check of a load balancer"}
	}
	return explanation{"the client closed the connection in the middle of its first packet", "check its network"}
}

// explainClosed explains the other reasons, with which mqedge closes connections.
func explainClosed(reason string, err error) explanation {
	switch reason {
	case ReasonShutdown:
		return explanation{"this mqedge was stopping", "the client can connect again"}
	case reasonKicked:
		return explanation{"an operator closed the connection", "the client can connect again"}
	}
	return explanation{what: (&refusal{reason: reason, err: err}).text()}
}

package refused

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/tlserror"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/reason"
)

// Explanation says in plain words why a client was not served, and what an operator can do. Remedy must be one of a few fixed texts,
// because [History] groups refusals by their remedy.
type Explanation struct{ What, Remedy string }

func (x Explanation) String() string {
	if x.Remedy == "" {
		return x.What
	}
	return x.What + "; " + x.Remedy
}

// Facts are what an explanation needs in addition to the reason and the error.
type Facts struct {
	InDeny                              bool // The client's address is in the listener's deny list.
	MaxConnections, MaxConnectionsPerIP int
	TLSVersion                          uint16 // The agreed version, or else the newest that the client has offered; 0 if unknown.
	Progress                            Progress

	// These fields are set only for a client that may have rejected the server's certificate.
	Invalid   *certs.Expiry        // A certificate in the server's chain that is not valid now, or nil.
	LacksName bool                 // No certificate has the name that the client asked for.
	Curve     *certs.UnlistedCurve // A curve in the server's chain that the client has not listed, or nil.
}

// Progress is how far a client had come when its connection ended.
type Progress int

const (
	SentNothing Progress = iota
	InHandshake
	AfterHandshake // It has finished the TLS handshake, and sent nothing since.
	InFirstPacket
	SentConnect
	Waiting // It was waiting in a queue, or for an endpoint.
)

// Explain explains why a client was refused. why is a constant from package reason. err has the details, and may be nil.
func Explain(why string, err error, f Facts) Explanation {
	text := Text(why, err)
	switch why {
	case reason.Denied:
		return explainDenied(f.InDeny)
	case reason.Blocked:
		return Explanation{"an operator has blocked this client's id, user name or network", "mqedge kick --list shows when the block ends, and mqedge kick --undo ends it now"}
	case reason.NoIdentity:
		return Explanation{text, "give the client a certificate with exactly one value for tls.identity, or choose another field"}
	case reason.IdentityMismatch:
		return Explanation{text, "configure the client to send its identity, as mqtt.match_identity requires"}
	case reason.MaxConnections:
		return Explanation{fmt.Sprintf("the listener has %d connections, as many as max_connections allows", f.MaxConnections), "raise max_connections, or add an edge"}
	case reason.MaxPerIP:
		return Explanation{
			fmt.Sprintf("the address has %d connections, as many as max_connections_per_ip allows", f.MaxConnectionsPerIP),
			"raise max_connections_per_ip, or add the address to the listener's unlimited list if many devices share it",
		}
	case reason.MaxHalfOpen:
		return Explanation{
			"too many clients were connecting at once",
			"check whether this is an attack; raise the limit that is full: max_half_open, max_connections, max_connections_per_ip, " +
				"or that for memory and open files",
		}
	case reason.ConnectRate:
		return Explanation{"more clients connect than connect_rate allows, and its queue was full or the wait too long", "the client can try again; a longer queue prevents this"}
	case reason.HandshakeRate:
		return Explanation{"more clients connect than tls.full_handshakes allows, and its queue was full or the wait too long", "the client can try again; a longer queue prevents this"}
	case reason.ProxyTimeout:
		return Explanation{"the peer is in proxy_protocol.trust, but sent no complete PROXY header in time", remedyProxyHeader}
	case reason.ProxyInvalid:
		return Explanation{text, remedyProxyHeader}
	case reason.ProxyUntrusted:
		return Explanation{"the client sent a PROXY header, and " + text, "add the address to proxy_protocol.trust if it is your load balancer"}
	case reason.TLSTimeout:
		return Explanation{"the TLS handshake did not finish in time", "check the client's network and whether it uses TLS, or raise handshake_timeout"}
	case reason.TLSFailed:
		return explainTLS(err, f)
	case reason.Revoked:
		return clientCertRevoked
	case reason.TLSOutdated:
		return Explanation{text, "the client can connect again if it meets the new TLS settings; restore them if the change was not intended"}
	case reason.TLSRequired:
		return Explanation{"the client does not use TLS, which this listener requires", "turn on TLS in the client"}
	case reason.UnknownProtocol:
		return Explanation{text, "check the client's protocol and port"}
	case reason.ConnectTimeout:
		return Explanation{"the client connected, but sent no complete CONNECT packet in time", "check the client's protocol and network, or raise mqtt.connect_timeout"}
	case reason.ConnectTooLarge:
		return Explanation{"CONNECT is too large: " + text, "raise mqtt.max_connect_size"}
	case reason.MalformedConnect:
		return explainMalformed(err)
	case reason.NotMQTT:
		return Explanation{text, "check the client's protocol and port"}
	case reason.NotWebSocket:
		return explainNotWebSocket(err, text)
	case reason.BadRequest:
		return Explanation{text, remedyRequest}
	case reason.ClientTimeout:
		return Explanation{"the client connected, but sent no complete request in time", "check the client's protocol and network, or raise handshake_timeout"}
	case reason.ClientGone:
		return explainClientGone(f, text)
	case reason.NoRoute:
		return explainNoRoute(err)
	case reason.InternalError:
		return Explanation{"mqedge ran into a bug while it served this client", "please report it, with the stack from mqedge's log"}
	case reason.Shutdown:
		return Explanation{"this mqedge was stopping", "the client can connect again"}
	case reason.Kicked:
		return Explanation{"an operator closed the connection", "the client can connect again"}
	}
	return Explanation{What: text}
}

// ExplainRequest explains why an HTTP request or a gRPC call was not served. err has the details, and may be nil.
func ExplainRequest(r *accesslog.Record, err error, f Facts) (x Explanation) {
	switch {
	case r.Reason == reason.Denied, r.Reason == reason.Blocked, r.Reason == reason.NoIdentity, r.Reason == reason.TLSOutdated, r.Reason == reason.MaxPerIP:
		return Explain(r.Reason, err, f)
	case r.Reason == reason.NoRoute:
		x = explainRequestWithoutRoute(err)
	case r.Reason == reason.ClientTimeout:
		x = Explanation{"the client stopped sending its request or reading the response", "check the client's network, or raise handshake_timeout and idle_timeout"}
	case r.Reason == reason.ClientGone:
		x = Explanation{"the client closed the connection before the response", "check upstream_header_time in the access log to see whether the endpoint is slow"}
	case r.Reason == reason.BadRequest && r.Status == http.StatusRequestHeaderFieldsTooLarge:
		x = headerTooLarge
	case r.Reason == reason.BadRequest, err == nil:
		x = Explain(r.Reason, err, f)
	default:
		for _, a := range r.Attempts {
			x.What += a.Addr + ": "
		}
		x = Explanation{x.What + balancer.Describe(err), RemedySeeStatus}
	}
	if r.Method != "" {
		x.What = fmt.Sprintf("%s %s%s: %s", r.Method, r.Host, r.Path, x.What)
	}
	return x
}

// IsProxyMismatch reports whether a load balancer and the listener disagree about the PROXY protocol. err may be nil.
func IsProxyMismatch(why string, err error) bool {
	return why == reason.ProxyInvalid || why == reason.ProxyUntrusted || errors.Is(err, proxyheader.ErrUnexpected)
}

// RejectsServer reports whether a client has checked the server's certificate and rejected it, which scanners do not. err may be nil.
func RejectsServer(err error) bool {
	text := tlserror.Of(err)
	return text.Has(tlserror.BadRecordMAC) || text.IsCertificateAlert()
}

// Text returns the message of err, or the reason with spaces instead of underscores if err is nil.
func Text(why string, err error) string {
	if err == nil {
		return strings.ReplaceAll(why, "_", " ")
	}
	return err.Error()
}

// These remedies send the operator to mqedge status.
const (
	RemedySeeStatus  = "see mqedge status"
	RemedyNoEndpoint = "run mqedge status to see why"
)

// PointsToStatus reports whether a remedy only tells the operator to run `mqedge status`. It has to compare texts, because a remedy that
// was handed over in an upgrade is known only by its text.
func PointsToStatus(remedy string) bool {
	return remedy == RemedySeeStatus || remedy == RemedyNoEndpoint
}

const (
	remedyRequest     = "correct the client, or the load balancer that has forwarded the request"
	remedyProxyHeader = "turn on the PROXY protocol at the load balancer, or take the address out of proxy_protocol.trust"
)

func explainDenied(inDeny bool) Explanation {
	if inDeny {
		return Explanation{"the address is in the deny list", "take it out of the listener's deny or deny_file if the client may connect"}
	}
	return Explanation{"the address is not in the allow list", "add it to the listener's allow or allow_file if the client may connect"}
}

func explainMalformed(err error) Explanation {
	if unknown, ok := errors.AsType[*mqtt.LevelError](err); ok {
		return Explanation{fmt.Sprintf("the client uses version %d of %s, which does not exist", unknown.Level, unknown.Protocol), "use MQTT 3.1, 3.1.1 or 5"}
	}
	return Explanation{Text(reason.MalformedConnect, err), "update the client's MQTT library"}
}

// explainClientGone explains why a client may have closed its connection.
func explainClientGone(f Facts, text string) Explanation {
	const giveTime = "if it gives up too early, give it more time to connect"
	switch f.Progress {
	case Waiting:
		return Explanation{text, giveTime}
	case SentConnect:
		return Explanation{"the client closed the connection before its CONNACK", giveTime}
	case InHandshake: // Some clients send no alert.
		return explainRejection(Explanation{"the client closed the connection during the TLS handshake", remedyMayReject}, f)
	case AfterHandshake: // Some clients, such as Node.js, examine the certificate only now.
		return explainRejection(Explanation{"the client closed the connection right after the TLS handshake", remedyMayReject}, f)
	case SentNothing:
		return Explanation{"the client closed the connection without sending anything", "no action is needed if this is a port scan or the health check of a load balancer"}
	}
	return Explanation{"the client closed the connection in the middle of its first packet", "check the client's network"}
}

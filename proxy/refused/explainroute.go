package refused

import "errors"

// NoServerName is the error for a client that has no route only because it has no server name (SNI). Its value says why.
type NoServerName int

// The reasons why a server name is missing.
const (
	NameNotSent      NoServerName = iota // mqedge has seen the client's ClientHello, which has no name.
	NameWithoutTLS                       // The client does not use TLS.
	NameNotForwarded                     // mqedge cannot see the client's handshake, because a load balancer is in between.
)

const (
	remedyNoRoute = "add a route for it, or an upstream to the listener"
	remedySNI     = "let the client connect to a host name with SNI turned on, or add a route without sni before any route that refuses it"
)

func (e NoServerName) Error() string { return e.explain().What }

func (e NoServerName) explain() Explanation {
	const needed = ", and the routes admit it only with one"
	switch e {
	case NameWithoutTLS:
		return Explanation{"the client does not use TLS, so it has no server name (SNI)" + needed, "turn on TLS, and " + remedySNI}
	case NameNotForwarded:
		return Explanation{
			"no server name (SNI) of the client has reached mqedge" + needed,
			"check that the load balancer passes the name on, and " + remedySNI,
		}
	}
	return Explanation{"the client sent no server name (SNI)" + needed, remedySNI}
}

// explainNoRoute explains why no route admits a connection. err is nil, or a [NoServerName], or an error that names a WebSocket client's
// path, and may also wrap a NoServerName.
func explainNoRoute(err error) Explanation {
	const what = "the client matches no route, or matches a route that refuses it"
	const checkPath = "check the client's path, or "
	missing, lacksName := errors.AsType[NoServerName](err)
	switch {
	case err == nil:
		return Explanation{what, remedyNoRoute}
	case err == missing:
		return missing.explain()
	case lacksName:
		return Explanation{err.Error(), checkPath + missing.explain().Remedy}
	}
	return Explanation{what + "; " + err.Error(), checkPath + remedyNoRoute}
}

// explainRequestWithoutRoute is like explainNoRoute, for an HTTP request or a gRPC call.
func explainRequestWithoutRoute(err error) Explanation {
	if missing, ok := errors.AsType[NoServerName](err); ok {
		return missing.explain()
	}
	return Explanation{"the request matches no route, or matches a route that refuses it", remedyNoRoute}
}

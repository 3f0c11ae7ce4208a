// Package dial opens connections to endpoints. The proxies for MQTT, HTTP and gRPC, the health checks and mqedge doctor all connect through
// the upstream's [Dialer], so a check connects in the same way as a client. Start reading at dialer.go.
//
// A Dialer resolves the endpoint's host name, tries each of its addresses, chooses a source address, sets the TCP options, sends the PROXY
// header and performs the TLS handshake. One timeout covers all of these steps. [Origin] says when the source address is 127.0.0.2.
//
// [Outcome] decides whether an error counts against the endpoint. For example, a refused connection counts, whereas a lack of source ports
// on this host does not. [Dialer.Watched] ends an attempt early if the endpoint does not respond at all.
//
// If the caller gives up on a connection before the endpoint has responded, it must end the connection with [Conn.Reset]. Otherwise a node
// that was hung would later find the old CONNECT on a live socket, and process it. EMQX would then take over the client's session, and
// disconnect the client from the node that has been serving it in the meantime.
//
// The package neither picks endpoints nor retries, because the protocol determines what may be repeated. Package reach does both for MQTT
// and TCP.
package dial

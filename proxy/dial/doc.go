// Package dial is the one way to reach an endpoint. MQTT, HTTP, gRPC, health checks and doctor all connect with the
// [Dialer] of the upstream, which resolves names, tries every address of a name, chooses a source address, sets the
// TCP options, sends the PROXY header, performs the TLS handshake and limits the time for all that.
//
// [Outcome] decides whether an error counts against the endpoint. [Dialer.Watched] ends an attempt early if the endpoint
// is silent.
//
// A connection that is given up before the endpoint has answered must be ended with [Conn.Reset]. Otherwise an
// endpoint that hung finds the old request on a live socket when it runs again. EMQX then takes the session over, and
// disconnects the client from the node that serves it by now.
//
// The package does not pick endpoints and does not retry: what may be repeated depends on the protocol. Package reach does
// that for MQTT and TCP.
package dial

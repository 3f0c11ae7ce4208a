// Package proxy handles each client connection, from its accept to its line in the access log. Package edge creates a [Listener] for each
// listener in the configuration, and a [Socket] accepts the connections for the Listener that it is assigned to.
//
// # Where to start
//
// Read setup.steps in setup.go first. The setup of a connection is blocking code, and has the same steps for every protocol:
//
//  1. Admit the client under the listener's limits.
//  2. Perform the TLS handshake, if the listener has TLS.
//  3. Read the client's first message, such as an MQTT CONNECT packet.
//  4. Serve the client.
//
// The last two steps belong to the protocol's handler, in mqtt.go, tcp.go, http.go or grpc.go. A handler gets its upstream from package
// access, and then passes the sockets to the relay, to the HTTP server or to a gRPC upstream. From then on, a conn (conn.go) represents the
// connection. It must not refer to its setup, because that struct is reused for the next connection.
//
// During an upgrade of mqedge, a [Handover] passes connections to the next process, where [Listener.Adopt] serves them.
//
// # Errors
//
// An error of a client or an endpoint is an ordinary outcome, such as a failed handshake. It gets a reason from package reason, is counted
// in the metrics, and appears in the access log. It is not written to the program log as an error.
//
// # What other packages do
//
// This package does not decide which connections have to leave in a drain, or when. [Listener.Conns] shows the connections to the code that
// decides. The package also knows nothing of configuration files, or of how endpoints are discovered and checked. Package certs loads the
// certificates and supplies the TLS configuration.
package proxy

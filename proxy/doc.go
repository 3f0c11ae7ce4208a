// Package proxy leads each client connection from accept to its line in the access log.
//
// A [Socket] accepts connections for the [Listener] that it is assigned to. The setup of a connection is blocking code in setup.go,
// and the same for every protocol: admit the client, end TLS, read its first message, and serve it. The last two steps belong to
// the protocol's handler, which has a file of its own. A handler gets its upstream from package access, and then passes the sockets
// to the relay, to the HTTP server or to a gRPC upstream. After that only the conn in conn.go is left, which never calls the setup.
//
// The package does not decide which connections have to leave, or when. [Listener.Conns] shows them to the code that does.
//
// During an upgrade, a [Handover] passes connections to the next process, where [Listener.Adopt] serves them.
//
// Errors of clients and endpoints are ordinary outcomes with a reason, which is counted and logged in the access log.
// They are not error logs.
//
// The package knows nothing of configuration files, of how endpoints are discovered or checked, or of certificates
// beyond the *tls.Config that it gets.
package proxy

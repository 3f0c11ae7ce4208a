// Package web is the HTTP reverse proxy, which serves EMQX's dashboard and REST API, for example. Package proxy accepts a listener's
// connections, completes the TLS handshake, and hands each HTTP connection to a [Server]. Start reading at server.go.
//
// net/http reads the requests. For each request, an [Upstream] picks an endpoint, and httputil.ReverseProxy forwards the request to that
// endpoint. Bodies are streamed instead of buffered, so they can have any size.
//
// If a request shows that its connection is meant for another protocol, such as MQTT over WebSocket on a shared port, the Server gives the
// connection back to the caller.
//
// The package knows nothing of configuration files, and does not accept connections itself.
package web

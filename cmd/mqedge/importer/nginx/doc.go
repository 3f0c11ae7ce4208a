// Package nginx converts an nginx configuration into an mqedge configuration, for the command `mqedge import nginx`.
//
// Start reading at [Import]. First, parse.go reads the file and its includes into a tree of directives. Each server block then becomes one
// or more listeners, and the destinations of its proxy_pass or grpc_pass become upstreams. server.go translates the servers in stream {},
// and site.go the servers in http {}. Finally, package convert prints the result with the origin of each section, and checks the result as
// `mqedge check` would.
//
// An import must never admit a client that nginx refuses. So after a server has been translated, audit.go compares every directive that
// applies to the server with the table in directives.go. A directive that may refuse clients and was not translated, such as auth_basic or
// any unknown directive, gets a note that says "looser than before". The server is then left out, unless the operator accepts the risk with
// --accept-looser.
//
// Where mqedge's default differs from nginx's, the import writes nginx's value, such as "balance: round_robin", so that the edge behaves as
// nginx did.
//
// The package reads nginx's configuration files. The files that they name, such as certificates, are opened only by the final check, to
// find the issuer of a certificate, and to find a client CA without a CRL.
package nginx

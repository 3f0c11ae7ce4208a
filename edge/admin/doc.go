// Package admin serves the admin address, which has the HTTP API, the dashboard, the Prometheus metrics and the health probes. The package
// also has [Client], with which commands such as `mqedge status` call that API.
//
// Start reading at routes.go, which lists all paths. A request that reads gets a snapshot from the [Source]. A request that changes
// something calls the [Control]. Package edge provides both, so this package needs no access to the edge's listeners or pools.
//
// # Access
//
// guard.go decides whether a request is allowed:
//
//   - If a token file is configured, every change needs the token. Without a token file, changes are allowed only if the admin address is a
//     loopback address.
//   - Everybody who reaches the address may read, unless admin.protect_reads is set. Reading then needs either the token for changes or the
//     read token (tokens.go). The probes /livez and /readyz and the dashboard's static files never need a token.
//
// # Adding a field
//
// The responses consist of the snapshot types of the packages that own the state, and types.go combines these types. So a field that you
// add to such a type appears in the API by itself. To show the field to people, also add it to package terminal for the command line, or to
// the dashboard's files in the directory ui.
package admin

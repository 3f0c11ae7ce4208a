// Package admin serves the admin address, which has the HTTP API, the dashboard, the Prometheus metrics and the health probes. The package
// also has [Client], with which commands such as `mqedge status` call that API.
//
// Start reading at routes.go, which lists all paths. A request that reads gets a snapshot from the [Source]. A request that changes
// something calls the [Control]. Package edge provides both, so this package needs no access to the edge's listeners or pools.
//
// # Access
//
// Each route states the permission that it needs, and guard.go decides who has it. An owner is a process on this host that runs as root or
// as mqedge's user (caller.go).
//
//   - A change needs the admin token. Without a token file, it needs an owner, and a server on loopback.
//   - A response that may name clients or show the configuration needs an owner, the admin token or the read token (tokens.go).
//   - Everybody who reaches the address may read the metrics and the status, from which overview.go removes the details for them.
//   - With admin.protect_reads, all reading needs a token, except for the probes /livez and /readyz and the dashboard's static files.
//
// # Adding a field
//
// The responses consist of the snapshot types of the packages that own the state, and types.go combines these types. So a field that you
// add to such a type appears in the API by itself. To show the field to people, also add it to package terminal for the command line, or to
// the dashboard's files in the directory ui. If a field of the status can name a client or quote a file, hide it in overview.go.
package admin

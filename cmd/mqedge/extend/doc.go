// Package extend adds gossip, hooks, live moves and a login to an existing configuration, for `mqedge init --from`.
//
// The package never renames or removes anything. In particular, the endpoints that the file lists stay in the file when gossip is added. So
// an edge can reload the result before any agent runs, and still has endpoints for its clients.
package extend

// Package extend adds gossip, hooks, live moves and a login to an existing configuration, for `mqedge init --from`.
//
// It never renames or removes anything. In particular, listed endpoints stay beside those from gossip, so that an edge can reload the result
// before any agent runs.
package extend

// Package group selects clients by their properties, and counts them in groups. For example, "mqedge connections --tls-version 1.2" selects
// clients with a [Filter], and "mqedge connections --by tls_version" groups them with [Count].
//
// The list of open connections, the list of refused clients and kicks all use the same Filter. A filter therefore means the same in every
// command, in the API and on every edge.
package group

// Package group selects clients by their properties, and counts them in groups. For example, "mqedge connections --tls-version 1.2" selects
// clients with a [Filter], and "mqedge connections --by tls_version" groups them with [Count].
//
// Listing open connections, listing refused clients and kicking clients all use Filter. A filter therefore means the same in every
// command, in the API and in every mqedge instance.
package group

// Package group selects and counts groups of clients. Open connections, refused clients and kicks all use its [Filter], so that a filter
// means the same in every command, in the API and on every edge.
package group

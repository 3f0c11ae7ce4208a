// Package admin is the HTTP address for operators and their tools, and the client of it that the command line uses.
//
// A request is routed by its path (routes.go). If it changes something, it must be allowed (guard.go). The answer is a snapshot of a
// [Source] or the result of a [Control]. [Client] sends such requests.
//
// If a token file is configured, every change needs the token. Without one, changes are allowed only on a loopback address. Health,
// metrics and the API for reading are open to all who reach the address, unless reads are protected. They then need that token or
// the read token (tokens.go).
//
// The answers are the snapshot types of the packages that own the state, joined in types.go. A field that is added to one of them is in
// the API; what a person should see of it is one more cell in package terminal, or in the dashboard's files in ui.
package admin

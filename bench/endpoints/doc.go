// Package endpoints is the accept loop that the benchmark's servers share: it listens on several addresses, and calls a function for each
// connection.
package endpoints

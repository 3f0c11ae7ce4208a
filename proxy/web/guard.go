package web

import (
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/relay"
)

// net/http recovers the panics of a handler. But it also calls this package from its own goroutines, where a panic would end the process:
// to read and write HTTP/2 frames, to send a body, to flush a response, and to copy an upgraded connection.

// These texts say in the log where a panic has happened.
const (
	connectionPanicLabel = "an HTTP connection"
	requestPanicLabel    = "an HTTP request"
	endpointPanicLabel   = "a connection to an HTTP endpoint"
)

// guardedIO returns the results of f, or [panics.ErrRecovered] after a panic, which closes the connection.
func (c *Conn) guardedIO(f func() (int, error)) (n int, err error) {
	if !c.guardAgainstPanic(func() { n, err = f() }) {
		return 0, panics.ErrRecovered
	}
	return n, err
}

// guardAgainstPanic calls f. If f panics, it closes the connection and returns false.
func (c *Conn) guardAgainstPanic(f func()) bool {
	if c.server.guard.Run(connectionPanicLabel, f) {
		return true
	}
	c.Close(relay.InternalError)
	return false
}

package relay

import "time"

// Waits is how long the setup of a connection has waited for the network. The setup is the function that was given to [Relay.Go].
type Waits struct {
	Peer    time.Duration // waiting for the client
	Dialled time.Duration // waiting for endpoints that the setup has dialled
}

// Waited returns how long the function given to [Relay.Go] for c has waited so far. Only that function may call it.
func (c *Conn) Waited() Waits {
	switch {
	case c.tcp == nil:
		return c.socket.waits()
	case c.waits == nil:
		return Waits{}
	}
	return *c.waits
}

// waitedSince adds the time since began to c.waits. Event loops use [coroutine.waitedFor] instead.
func (c *Conn) waitedSince(began time.Time) {
	switch {
	case c.waits == nil:
	case c.dialled:
		c.waits.Dialled += time.Since(began)
	default:
		c.waits.Peer += time.Since(began)
	}
}

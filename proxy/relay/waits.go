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
	case c.inLoop():
		return c.socket.waitTimes()
	case c.waitTimes == nil: // There is no setup.
		return Waits{}
	}
	return *c.waitTimes
}

// addWaitSince adds the time since began to c.waitTimes. Event loops use [coroutine.recordWaitTime] instead.
func (c *Conn) addWaitSince(began time.Time) {
	switch {
	case c.waitTimes == nil:
	case c.outgoing:
		c.waitTimes.Dialled += time.Since(began)
	default:
		c.waitTimes.Peer += time.Since(began)
	}
}

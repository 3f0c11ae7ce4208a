package relay

import (
	"net"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// parkInterval is how often Park returns outside an event loop, where it gets no socket events, so that its caller can check the peer.
const parkInterval = time.Second

// Park waits for [Conn.Wake] or for any event of the connection, such as the peer's close. Only the function given to [Relay.Go] for c may
// call it. It may return nil spuriously, so the caller has to check its condition. After [Conn.Abort] it returns net.ErrClosed. The
// deadlines of c do not apply.
func (c *Conn) Park() error {
	if c.tcp == nil {
		return c.socket.park()
	}
	t := time.NewTimer(parkInterval)
	defer t.Stop()
	select {
	case <-c.ctx.Done():
		return net.ErrClosed
	case <-c.woken:
	case <-t.C:
	}
	return nil
}

// Wake makes the current call of Park return, or perhaps the next if there is none. It may be called from anywhere at
// any time, also when c is closed or relayed.
func (c *Conn) Wake() {
	if c.woken == nil {
		c.socket.loop.post(message{conn: c, wake: true})
		return
	}
	beat.Wake(c.woken)
}

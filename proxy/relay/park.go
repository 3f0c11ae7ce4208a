package relay

import (
	"net"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// parkInterval limits the wait of Park for a connection that is not in an event loop. Park gets no socket events there, so it returns
// regularly and lets its caller check whether the peer has closed.
const parkInterval = time.Second

// Park waits for [Conn.Wake] or for any event of the connection, such as the peer's close. Only the function given to [Relay.Go] for c may
// call it. It may return nil spuriously, so the caller has to check its condition. After [Conn.Abort] it returns net.ErrClosed. The
// deadlines of c do not apply.
func (c *Conn) Park() error {
	if c.inLoop() {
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

// Wake makes a waiting Park return. If none is waiting, the next Park may or may not return early. Any goroutine may call Wake at any time,
// even after c has been closed or passed to the relay.
func (c *Conn) Wake() {
	if c.woken == nil {
		c.socket.loop.post(message{conn: c, wake: true})
		return
	}
	beat.Wake(c.woken)
}

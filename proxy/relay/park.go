package relay

import (
	"net"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// parkInterval is how often a parked goroutine of the portable implementation continues, so that its caller can check
// the peer.
const parkInterval = time.Second

// Park waits for [Conn.Wake] or for any event of the connection, such as that the peer closes it. It is for the
// function given to [Relay.Go] for c. It may also return nil without a cause, so the caller has to check. After
// [Conn.Abort] it returns net.ErrClosed. Deadlines of c do not apply.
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
		c.socket.loop.post(message{conn: c, woken: true})
		return
	}
	beat.Wake(c.woken)
}

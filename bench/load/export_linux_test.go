package load

import (
	"net"
	"time"
)

// IgnoreWriteDeadlines is for tests with a short grace period. [Callers.Run] derives the deadline of its writes from that period, so a
// pause of the host would break the connections. It must be called before the first run.
func (cs *Callers) IgnoreWriteDeadlines() {
	for _, c := range cs.conns {
		c.Conn = withoutWriteDeadline{c.Conn}
	}
}

type withoutWriteDeadline struct{ net.Conn }

func (withoutWriteDeadline) SetWriteDeadline(time.Time) error { return nil }

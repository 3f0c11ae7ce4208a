package relay

import (
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// minStalledTries is how often the kernel must have repeated a segment or probed a closed window. Without that, a peer that has long been
// idle would seem stalled for one round trip after each packet.
const minStalledTries = 3

// sendQueue says whether the kernel may have bytes for a client, and how long that client has been stalled. Both share a number, because a
// pair has no space for more. Only the loop changes it.
type sendQueue struct {
	state atomic.Uint32 // It is 0 without bytes, and otherwise 1 plus the stall in milliseconds.
}

func (q *sendQueue) hasBytes() bool { return q.state.Load() != 0 }

// add is called for every write, so it avoids the cost of a store.
func (q *sendQueue) add() {
	if !q.hasBytes() {
		q.setStall(0)
	}
}

func (q *sendQueue) clear() { q.state.Store(0) }

func (q *sendQueue) setStall(d time.Duration) {
	q.state.Store(1 + uint32(min(d.Milliseconds(), math.MaxInt32)))
}

func (q *sendQueue) stall() time.Duration {
	return time.Duration(max(q.state.Load(), 1)-1) * time.Millisecond
}

func (p *loopPair) clientStall() time.Duration { return p.window.queue.stall() }

func (s *loopStream) stall() time.Duration {
	info, err := s.group.loop.kernel.tcpInfo(int(s.fd))
	if err != nil {
		return 0 // The next read or write reports what is wrong with the socket.
	}
	return stallOf(&info)
}

// bytesWait reports whether the kernel has bytes that the peer has not acknowledged, sent or not.
func bytesWait(info *unix.TCPInfo) bool { return info.Notsent_bytes > 0 || info.Unacked > 0 }

func stallOf(info *unix.TCPInfo) time.Duration {
	if !bytesWait(info) || max(info.Retransmits, info.Backoff) < minStalledTries {
		return 0
	}
	// A peer that has vanished is sent data again and again. One with a closed window acknowledges probes, but is sent no data.
	tookNothing := max(info.Last_ack_recv, info.Last_data_sent)
	return time.Duration(min(tookNothing, info.Last_data_recv)) * time.Millisecond
}

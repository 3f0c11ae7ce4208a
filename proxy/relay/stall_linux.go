package relay

import (
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// This file uses TCP_INFO to detect stalled peers; see [stallOf].

// minStalledTries is how many retransmissions or zero-window probes it takes before a peer counts as stalled. Without this minimum, a peer
// that has long been idle would seem stalled between each packet and its acknowledgement.
const minStalledTries = 3

// sendQueue records whether the kernel's send queue may have bytes for a client, and how long that client has been stalled. Both are packed
// into one number to keep [loopPair] small. Only the event loop changes it.
type sendQueue struct {
	state atomic.Uint32 // It is 0 without bytes, and otherwise 1 plus the stall in milliseconds.
}

func (q *sendQueue) hasBytes() bool { return q.state.Load() != 0 }

// noteWrite records that the queue may have bytes. It is called for every write, so it stores only if the state changes.
func (q *sendQueue) noteWrite() {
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

func (p *loopPair) clientStall() time.Duration { return p.clientWindow.queue.stall() }

func (s *loopStream) stall() time.Duration {
	info, err := s.group.loop.kernel.tcpInfo(int(s.fd))
	if err != nil {
		return 0 // The next read or write reports what is wrong with the socket.
	}
	return stallOf(&info)
}

// hasQueuedBytes reports whether the kernel has bytes that the peer has not acknowledged, sent or not.
func hasQueuedBytes(info *unix.TCPInfo) bool { return info.Notsent_bytes > 0 || info.Unacked > 0 }

// stallOf returns how long the peer has neither accepted nor sent data although bytes are queued for it, or 0.
func stallOf(info *unix.TCPInfo) time.Duration {
	if !hasQueuedBytes(info) || max(info.Retransmits, info.Backoff) < minStalledTries {
		return 0
	}
	// The Last_ fields are milliseconds since the event. Both are needed: retransmissions to a vanished peer keep resetting Last_data_sent,
	// and a peer with a closed window keeps resetting Last_ack_recv by acknowledging probes.
	msWithoutProgress := max(info.Last_ack_recv, info.Last_data_sent)
	return time.Duration(min(msWithoutProgress, info.Last_data_recv)) * time.Millisecond
}

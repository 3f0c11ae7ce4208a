package relay

import "time"

// A peer is stalled while bytes are queued for it, and it neither accepts any of them nor sends anything. A peer that is merely idle or
// slow is not stalled. Only the relay's event loops measure stalls. For a connection that they do not serve, both functions return 0.

// ClientStall returns how long the client of a pair has been stalled, as sampled about every five seconds.
func ClientStall(p Pair) time.Duration {
	if p, ok := p.(interface{ clientStall() time.Duration }); ok {
		return p.clientStall()
	}
	return 0
}

// Stall returns how long the peer of a stream has been stalled. It makes a system call.
func Stall(s Stream) time.Duration {
	if s, ok := s.(interface{ stall() time.Duration }); ok {
		return s.stall()
	}
	return 0
}

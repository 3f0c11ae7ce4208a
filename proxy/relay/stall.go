package relay

import "time"

// A peer is stalled while bytes are queued for it, and it neither accepts any of them nor sends anything. An idle or slow peer is not.

// ClientStall returns how long the client of a pair has been stalled, as sampled about every five seconds. Outside event loops it is 0.
func ClientStall(p Pair) time.Duration {
	if p, ok := p.(interface{ clientStall() time.Duration }); ok {
		return p.clientStall()
	}
	return 0
}

// Stall returns how long the peer of a stream has been stalled. It takes a system call. Outside event loops it is 0.
func Stall(s Stream) time.Duration {
	if s, ok := s.(interface{ stall() time.Duration }); ok {
		return s.stall()
	}
	return 0
}

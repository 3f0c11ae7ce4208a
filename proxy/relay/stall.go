package relay

import "time"

// A peer is stalled while bytes wait for it, and it neither takes any nor sends any. A peer that is only idle or slow is not.

// ClientStall returns how long the client of a pair had been stalled a few seconds ago. Outside event loops it is 0.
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

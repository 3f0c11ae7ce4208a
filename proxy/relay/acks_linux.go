package relay

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// ProbeEndpoints applies the TCP keepalive schedule of t to each pair's connection to its endpoint, and returns how each endpoint has
// responded so far. It waits for the event loops, so it must not be called in a loop.
func ProbeEndpoints(pairs []Pair, t TCP) []Acks {
	acks := make([]Acks, len(pairs))
	var visits sync.WaitGroup
	visits.Add(len(pairs))
	for i, p := range pairs {
		visitEndpoint(p, func(fd int) {
			acks[i] = acksOf(fd)
			t.updateKeepAlive(fd)
		}, visits.Done)
	}
	visits.Wait()
	return acks
}

// ResetEndpoint ends a pair with [UpstreamReset], as if the kernel had given up on its endpoint. Unacknowledged data is discarded, because
// it must not arrive after the client has continued elsewhere. ResetEndpoint does not wait.
func ResetEndpoint(p Pair) {
	visitEndpoint(p, func(fd int) {
		unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		p.Close(UpstreamReset)
	}, func() {})
}

// visitEndpoint calls visit with the socket to the pair's endpoint, unless the relay does not carry the pair at that moment. It calls done
// in either case. Both may run later, in an event loop.
func visitEndpoint(pair Pair, visit func(fd int), done func()) {
	switch p := pair.(type) {
	case *portablePair:
		p.upstream.conn.raw.Control(func(fd uintptr) { visit(int(fd)) }) // It fails only if the pair has ended.
	case *loopPair:
		l := p.owner()
		posted := l.post(message{call: func() {
			if l.isRelaying(p) {
				l.applyPostponedKeepAlive(p) // Postponed keepalive settings would otherwise overwrite what visit sets.
				visit(int(p.sides[upstream].fd))
			}
			done()
		}})
		if posted {
			return
		}
	}
	done()
}

func acksOf(fd int) Acks {
	info, err := rawTCPInfo(fd)
	return Acks{
		Known:      err == nil,
		Silence:    time.Duration(min(info.Last_ack_recv, info.Last_data_recv)) * time.Millisecond,
		Unanswered: int(info.Probes) + int(info.Retransmits),
	}
}

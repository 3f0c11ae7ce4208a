package gossip

import "time"

// Stats are the metrics of a node. The caller may change the maps.
type Stats struct {
	Members       int               // alive, with this one
	Announcements map[string]int    // endpoints by service, of live and of silent members, each announcer's counted
	Suspected     map[string]int    // endpoints that nobody alive announces, by services that are watched
	Facts         map[string]int    // shared records that apply, by kind
	Refused       map[string]uint64 // by reason
	BytesIn       uint64
	BytesOut      uint64
	Dropped       uint64 // answers to others that a full queue did not take
}

// Stats returns the current values. Counters start at 0 when the process starts.
func (n *Node) Stats() Stats {
	s := Stats{Announcements: make(map[string]int), Suspected: make(map[string]int), Refused: n.refusals.snapshot()}
	s.Dropped = n.outbox.dropped.Load()
	n.listening.Lock()
	if n.transport != nil {
		s.BytesIn, s.BytesOut = n.transport.in.Load(), n.transport.out.Load()
	}
	n.listening.Unlock()

	n.mu.Lock()
	defer n.mu.Unlock()
	s.Members = n.catalog.aliveCount + 1
	s.Facts = n.o.Records.CountShared(time.Now())
	count := func(known *set) {
		for p := range known.announcements {
			s.Announcements[p.service]++
		}
	}
	count(&n.catalog.own.set)
	for _, known := range n.catalog.sets {
		count(known)
	}
	for service, v := range n.views.byService {
		for _, e := range v.current {
			if e.State == Suspected {
				s.Suspected[service]++
			}
		}
	}
	return s
}

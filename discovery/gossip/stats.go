package gossip

import "time"

// Stats are the metrics of the local gossip member. The caller may change the maps.
type Stats struct {
	Members       int               // Live members, including this one.
	Announcements map[string]int    // By service, including dead members' announcements. An endpoint that two members announce counts twice.
	Suspected     map[string]int    // Endpoints that only dead members announce, by watched service.
	Facts         map[string]int    // Shared records, such as drains, that are neither expired nor deleted, by kind.
	Refused       map[string]uint64 // Refused data, by reason.
	BytesIn       uint64
	BytesOut      uint64
	Dropped       uint64 // Sets or requests for sets that were not sent, because the send queue was full.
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
	countAnnouncements := func(announced *set) {
		for key := range announced.announcements {
			s.Announcements[key.service]++
		}
	}
	countAnnouncements(&n.catalog.own.set)
	for _, known := range n.catalog.sets {
		countAnnouncements(known)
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

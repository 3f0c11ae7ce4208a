package refused

import (
	"container/heap"
	"container/list"
	"net/netip"
)

// crowdSize is the number of entries above which an address is crowded. It then has either a large fleet behind a NAT, or a device that
// makes up a client id for each attempt. The two look the same.
const crowdSize = maxEntries / 20

// evictionQueue orders the entries of one kind. The oldest is evicted first, unless crowded addresses have more than half of the entries.
// Then the address with the most loses its oldest. They share that half, so that a few floods together displace no more than one does.
type evictionQueue struct {
	entries   list.List // of *queuedEntry, the latest last
	crowded   int       // The number of entries of crowded addresses.
	byAddress map[netip.Addr]*source
	sources   sourceHeap
}

// queuedEntry is an entry with its positions in an [evictionQueue].
type queuedEntry struct {
	Entry
	inQueue, inSource *list.Element
}

// source has the entries of one address.
type source struct {
	entries list.List // of *queuedEntry, the latest last; never empty
	index   int       // in the heap
}

// crowded returns the number of entries if the address is crowded, and otherwise 0.
func (s *source) crowded() int {
	if n := s.entries.Len(); n > crowdSize {
		return n
	}
	return 0
}

func oldestOf(entries *list.List) *queuedEntry { return entries.Front().Value.(*queuedEntry) }

func newEvictionQueue() *evictionQueue {
	return &evictionQueue{byAddress: make(map[netip.Addr]*source)}
}

func (q *evictionQueue) size() int { return q.entries.Len() }

func (q *evictionQueue) add(e *queuedEntry) {
	s := q.byAddress[e.Address]
	if s == nil {
		s = new(source)
		q.byAddress[e.Address] = s
		heap.Push(&q.sources, s)
	}
	q.crowded -= s.crowded()
	e.inQueue, e.inSource = q.entries.PushBack(e), s.entries.PushBack(e)
	q.crowded += s.crowded()
	heap.Fix(&q.sources, s.index)
}

// refresh makes an entry the latest.
func (q *evictionQueue) refresh(e *queuedEntry) {
	q.entries.MoveToBack(e.inQueue)
	q.byAddress[e.Address].entries.MoveToBack(e.inSource)
}

// evict removes an entry and returns it. The queue must not be empty.
func (q *evictionQueue) evict() *queuedEntry {
	e := oldestOf(&q.entries)
	if isFlooded := 2*q.crowded > q.size(); isFlooded {
		e = oldestOf(&q.sources[0].entries)
	}
	q.remove(e)
	return e
}

func (q *evictionQueue) remove(e *queuedEntry) {
	s := q.byAddress[e.Address]
	q.crowded -= s.crowded()
	q.entries.Remove(e.inQueue)
	s.entries.Remove(e.inSource)
	q.crowded += s.crowded()
	if s.entries.Len() > 0 {
		heap.Fix(&q.sources, s.index)
		return
	}
	heap.Remove(&q.sources, s.index)
	delete(q.byAddress, e.Address)
}

// sourceHeap implements [heap.Interface]. Its first source has the most entries.
type sourceHeap []*source

func (h *sourceHeap) Len() int { return len(*h) }

func (h *sourceHeap) Less(i, j int) bool { return (*h)[i].entries.Len() > (*h)[j].entries.Len() }

func (h *sourceHeap) Swap(i, j int) {
	all := *h
	all[i], all[j] = all[j], all[i]
	all[i].index, all[j].index = i, j
}

func (h *sourceHeap) Push(value any) {
	s := value.(*source)
	s.index = len(*h)
	*h = append(*h, s)
}

func (h *sourceHeap) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return s
}

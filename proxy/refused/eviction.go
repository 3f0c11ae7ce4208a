package refused

import (
	"container/heap"
	"container/list"
	"net/netip"
)

// evictionQueue holds the entries of one [kind] of refusal, and decides which of them a full [History] drops. Normally that is the oldest.
//
// A device that makes up a client id for each attempt could push out all other entries. So if one address has more than a quarter of the
// entries, its oldest entry is dropped instead. The threshold is high because many devices behind a NAT also share an address.
type evictionQueue struct {
	entries   list.List // holds *queuedEntry, the latest last
	byAddress map[netip.Addr]*addressQueue
	bySize    addressHeap
}

// queuedEntry is an entry with its positions in an [evictionQueue].
type queuedEntry struct {
	Entry
	inQueue, inAddressQueue *list.Element
}

type addressQueue struct {
	entries list.List // holds *queuedEntry, the latest last; never empty
	index   int       // The position in the addressHeap.
}

func oldestOf(entries *list.List) *queuedEntry { return entries.Front().Value.(*queuedEntry) }

func newEvictionQueue() *evictionQueue {
	return &evictionQueue{byAddress: make(map[netip.Addr]*addressQueue)}
}

func (q *evictionQueue) size() int { return q.entries.Len() }

func (q *evictionQueue) add(e *queuedEntry) {
	s := q.byAddress[e.Address]
	if s == nil {
		s = new(addressQueue)
		q.byAddress[e.Address] = s
		heap.Push(&q.bySize, s)
	}
	e.inQueue, e.inAddressQueue = q.entries.PushBack(e), s.entries.PushBack(e)
	heap.Fix(&q.bySize, s.index)
}

// refresh makes an entry the latest.
func (q *evictionQueue) refresh(e *queuedEntry) {
	q.entries.MoveToBack(e.inQueue)
	q.byAddress[e.Address].entries.MoveToBack(e.inAddressQueue)
}

// evict removes an entry and returns it. The queue must not be empty.
func (q *evictionQueue) evict() *queuedEntry {
	e := oldestOf(&q.entries)
	largest := &q.bySize[0].entries
	if oneAddressFloods := 4*largest.Len() > q.size(); oneAddressFloods {
		e = oldestOf(largest)
	}
	q.remove(e)
	return e
}

func (q *evictionQueue) remove(e *queuedEntry) {
	s := q.byAddress[e.Address]
	q.entries.Remove(e.inQueue)
	s.entries.Remove(e.inAddressQueue)
	if s.entries.Len() > 0 {
		heap.Fix(&q.bySize, s.index)
		return
	}
	heap.Remove(&q.bySize, s.index)
	delete(q.byAddress, e.Address)
}

// addressHeap implements [heap.Interface]. Its first queue has the most entries.
type addressHeap []*addressQueue

func (h *addressHeap) Len() int { return len(*h) }

func (h *addressHeap) Less(i, j int) bool { return (*h)[i].entries.Len() > (*h)[j].entries.Len() }

func (h *addressHeap) Swap(i, j int) {
	all := *h
	all[i], all[j] = all[j], all[i]
	all[i].index, all[j].index = i, j
}

func (h *addressHeap) Push(value any) {
	s := value.(*addressQueue)
	s.index = len(*h)
	*h = append(*h, s)
}

func (h *addressHeap) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return s
}

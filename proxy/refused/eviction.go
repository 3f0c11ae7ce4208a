package refused

import (
	"container/heap"
	"container/list"
	"net/netip"
)

// evictionQueue decides which entry of one kind a full [History] drops. That is the oldest entry, unless one address has more than a
// quarter of the entries, in which case it is that address's oldest entry. Such an address may be a device that makes up a client id for
// each attempt. The threshold is that high because a large fleet behind a NAT looks the same.
type evictionQueue struct {
	entries   list.List // of *queuedEntry, the latest last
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
	index   int       // The position in the sourceHeap.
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
	e.inQueue, e.inSource = q.entries.PushBack(e), s.entries.PushBack(e)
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
	largest := &q.sources[0].entries
	if oneAddressFloods := 4*largest.Len() > q.size(); oneAddressFloods {
		e = oldestOf(largest)
	}
	q.remove(e)
	return e
}

func (q *evictionQueue) remove(e *queuedEntry) {
	s := q.byAddress[e.Address]
	q.entries.Remove(e.inQueue)
	s.entries.Remove(e.inSource)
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

package refused

import (
	"container/heap"
	"container/list"
	"net/netip"
)

// evictionQueue orders the entries of one kind. The oldest entry of the address with the most is evicted first, so that a device that
// makes up a client id for each attempt displaces only its own entries.
type evictionQueue struct {
	size      int
	byAddress map[netip.Addr]*source
	sources   sourceHeap
}

// source has the entries of one address.
type source struct {
	entries list.List // of *Entry, the latest last; never empty
	index   int       // in the heap
}

func (s *source) oldest() *Entry { return s.entries.Front().Value.(*Entry) }

func newEvictionQueue() *evictionQueue {
	return &evictionQueue{byAddress: make(map[netip.Addr]*source)}
}

func (q *evictionQueue) add(e *Entry) *list.Element {
	q.size++
	if s := q.byAddress[e.Address]; s != nil {
		element := s.entries.PushBack(e)
		heap.Fix(&q.sources, s.index)
		return element
	}
	s := new(source)
	element := s.entries.PushBack(e)
	q.byAddress[e.Address] = s
	heap.Push(&q.sources, s)
	return element
}

// refresh makes an entry the latest of its address.
func (q *evictionQueue) refresh(element *list.Element) {
	s := q.byAddress[element.Value.(*Entry).Address]
	s.entries.MoveToBack(element)
	heap.Fix(&q.sources, s.index)
}

// evict removes an entry and returns it. The queue must not be empty.
func (q *evictionQueue) evict() *Entry {
	q.size--
	s := q.sources[0]
	e := s.oldest()
	if s.entries.Len() == 1 {
		heap.Pop(&q.sources)
		delete(q.byAddress, e.Address)
		return e
	}
	s.entries.Remove(s.entries.Front())
	heap.Fix(&q.sources, 0)
	return e
}

// sourceHeap implements [heap.Interface]. Its first source is the next to lose an entry.
type sourceHeap []*source

func (h *sourceHeap) Len() int { return len(*h) }

func (h *sourceHeap) Less(i, j int) bool {
	a, b := (*h)[i], (*h)[j]
	if a.entries.Len() != b.entries.Len() {
		return a.entries.Len() > b.entries.Len()
	}
	return a.oldest().Time.Before(b.oldest().Time)
}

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

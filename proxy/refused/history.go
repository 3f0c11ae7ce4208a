package refused

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
)

// maxEntries limits the history. An entry takes about half a KiB, and at most 3 KiB.
const maxEntries = 1000

// History keeps the latest entries. If it is full, an entry of the most frequent kind is evicted, so that many refusals of one
// kind displace no others. The zero value is empty and ready. Its methods may be called concurrently.
type History struct {
	mu      sync.Mutex
	entries map[key]*queuedEntry
	kinds   map[kind]*evictionQueue // none is empty
}

// kind is the same for refusals that the same remedy prevents.
type kind struct{ reason, remedy string }

type key struct {
	kind
	address  netip.Addr
	id, name string
}

func (e *Entry) kind() kind { return kind{e.Reason, e.Remedy} }

func (e *Entry) key() key {
	return key{e.kind(), e.Address, cut(e.ID()), cut(e.CommonName)}
}

// Add adds an attempt, or an entry of another history. The remedy must be one of a few texts.
func (h *History) Add(e Entry) {
	if e.Count == 0 {
		e.First, e.Count = e.Time, 1
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if known := h.entries[e.key()]; known != nil {
		h.repeat(known, &e)
		return
	}
	if h.entries == nil {
		h.entries, h.kinds = make(map[key]*queuedEntry), make(map[kind]*evictionQueue)
	}
	var own *queuedEntry
	if len(h.entries) < maxEntries {
		own = new(queuedEntry)
	} else {
		own = h.makeRoom()
	}
	own.Entry = e
	own.bound()
	of := h.kinds[own.kind()]
	if of == nil {
		of = newEvictionQueue()
		h.kinds[own.kind()] = of
	}
	of.add(own)
	h.entries[own.key()] = own
}

// Restore adds what [History.Find] has returned in the previous process. It begins with the oldest entry, because entries are evicted in
// the order in which they were added.
func (h *History) Restore(entries []Entry) {
	for _, e := range slices.Backward(entries) {
		h.Add(e)
	}
}

// repeat adds an attempt to the entry of its client.
func (h *History) repeat(old *queuedEntry, e *Entry) {
	old.Count += e.Count
	if e.First.Before(old.First) {
		old.First = e.First
	}
	if e.Time.Before(old.Time) {
		return
	}
	old.setDetails(e)
	h.kinds[old.kind()].refresh(old)
}

// makeRoom removes an entry of the kind with the most, and returns it.
func (h *History) makeRoom() *queuedEntry {
	var most *evictionQueue
	for _, q := range h.kinds {
		if most == nil || q.size() > most.size() {
			most = q
		}
	}
	oldest := most.evict()
	delete(h.entries, oldest.key())
	if most.size() == 0 {
		delete(h.kinds, oldest.kind())
	}
	return oldest
}

// Find returns the entries that match, the latest first.
func (h *History) Find(f Filter) []Entry {
	f.bound()
	h.mu.Lock()
	defer h.mu.Unlock()
	var found []Entry
	for _, e := range h.entries {
		if f.matches(&e.Entry) {
			found = append(found, e.Entry)
		}
	}
	Sort(found)
	return found
}

// Sort sorts entries by time, the latest first.
func Sort(all []Entry) {
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Or(b.Time.Compare(a.Time), a.Address.Compare(b.Address)) })
}

// CountAddresses returns from how many addresses the entries come.
func CountAddresses(all []Entry) int {
	seen := make(map[netip.Addr]bool)
	for i := range all {
		seen[all[i].Address] = true
	}
	return len(seen)
}

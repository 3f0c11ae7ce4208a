package refused

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
)

// maxEntries limits the history. An entry takes about half a KiB, and at most 3 KiB.
const maxEntries = 1000

// History keeps the latest refused clients. If it is full, an entry of the most frequent [kind] is evicted, so that a flood of one kind
// displaces no other kind. The zero value is empty and ready. Its methods may be called concurrently.
type History struct {
	mu      sync.Mutex
	entries map[key]*queuedEntry
	kinds   map[kind]*evictionQueue // No queue is empty.
}

// kind groups the refusals that have the same reason and remedy.
type kind struct{ reason, remedy string }

// key identifies an entry: one client and one kind of refusal.
type key struct {
	kind
	address        netip.Addr
	id, commonName string
}

func (e *Entry) kind() kind { return kind{e.Reason, e.Remedy} }

func (e *Entry) key() key {
	return key{e.kind(), e.Address, cutName(e.ID()), cutName(e.CommonName)}
}

// Add records a refusal. e.Count is 0 for a new attempt, and is set for an entry that [History.Restore] passes on. The remedy must be one
// of a few fixed texts, because it defines the kind.
func (h *History) Add(e Entry) {
	if e.Count == 0 {
		e.First, e.Count = e.Time, 1
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if existing := h.entries[e.key()]; existing != nil {
		h.merge(existing, &e)
		return
	}
	if h.entries == nil {
		h.entries, h.kinds = make(map[key]*queuedEntry), make(map[kind]*evictionQueue)
	}
	var added *queuedEntry
	if len(h.entries) < maxEntries {
		added = new(queuedEntry)
	} else {
		added = h.evictOne()
	}
	added.Entry = e
	added.truncate()
	queue := h.kinds[added.kind()]
	if queue == nil {
		queue = newEvictionQueue()
		h.kinds[added.kind()] = queue
	}
	queue.add(added)
	h.entries[added.key()] = added
}

// Restore adds the entries that [History.Find] has returned in the previous process, before an upgrade. It begins with the oldest entry,
// because entries are evicted in the order in which they were added.
func (h *History) Restore(entries []Entry) {
	for _, e := range slices.Backward(entries) {
		h.Add(e)
	}
}

// merge adds the attempts of e to the existing entry of the same client.
func (h *History) merge(old *queuedEntry, e *Entry) {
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

// evictOne removes an entry of the kind that has the most entries, and returns it for reuse.
func (h *History) evictOne() *queuedEntry {
	var largest *evictionQueue
	for _, q := range h.kinds {
		if largest == nil || q.size() > largest.size() {
			largest = q
		}
	}
	oldest := largest.evict()
	delete(h.entries, oldest.key())
	if largest.size() == 0 {
		delete(h.kinds, oldest.kind())
	}
	return oldest
}

// Find returns the entries that match, the latest first.
func (h *History) Find(f Filter) []Entry {
	f.truncate()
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

package route

import (
	"hash/maphash"
	"math/bits"
)

// hashes is the set of strings behind [Patterns] and [Networks]. It keeps only a 64-bit hash of each value, so that a million values take
// 10 MB whatever their length. With a million values, the chance of a false match is 1 in 18 trillion. The seed is random and secret, so a
// client cannot choose a value that collides. The zero value is empty.
type hashes struct {
	seed  maphash.Seed
	slots []uint64 // Open addressing with linear probing; 0 is a free slot.
	count int
}

// slotsFor returns the size of a table for n values. A fifth stays free, which keeps searches short.
func slotsFor(n int) int { return n + n/4 + 1 }

// MemoryFor returns the bytes that [Patterns] or [Networks] need for n values if Grow is called first. See also [PatternMemory].
func MemoryFor(n int) int64 { return 8 * int64(slotsFor(n)) }

// grow enlarges the table for a total of n values.
func (h *hashes) grow(n int) {
	old := h.slots
	if slotsFor(n) <= len(old) {
		return
	}
	if old == nil {
		h.seed = maphash.MakeSeed()
	}
	h.slots = make([]uint64, slotsFor(n))
	for _, hash := range old {
		if hash != 0 {
			*h.slot(hash) = hash
		}
	}
}

// add adds a value. kind is a namespace: the same value with another kind is a different element.
func (h *hashes) add(kind uint64, value string) {
	if slotsFor(h.count+1) > len(h.slots) {
		h.grow(2*h.count + 1)
	}
	hash := h.hash(kind, value)
	if slot := h.slot(hash); *slot == 0 {
		*slot = hash
		h.count++
	}
}

func (h *hashes) has(kind uint64, value string) bool {
	return h.count > 0 && *h.slot(h.hash(kind, value)) != 0
}

func (h *hashes) hash(kind uint64, value string) uint64 {
	const spread = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio, so that the kinds of one value do not crowd into adjacent slots
	return max(maphash.String(h.seed, value)+kind*spread, 1)
}

// slot returns the slot with the hash, or the free one where it belongs.
func (h *hashes) slot(hash uint64) *uint64 {
	i, _ := bits.Mul64(hash, uint64(len(h.slots))) // The high word is an index, without a division.
	for h.slots[i] != 0 && h.slots[i] != hash {
		if i++; i == uint64(len(h.slots)) {
			i = 0
		}
	}
	return &h.slots[i]
}

package intent

import (
	"cmp"
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// This file detects renames. Commands such as drain are stored under the names of upstreams and listeners, and a rename must not end them.
// A new name counts as the rename of a removed one if both have a source in common: an upstream's address, DNS name or service, or a
// listener's address.

const (
	maxFormerNames = 4  // A drain's record carries them to other edges, and its size is limited.
	maxSources     = 64 // One common source is enough to recognise a rename.
)

// nameValue is the value of the local record of an upstream or listener. Its key is the name.
type nameValue struct {
	Sources []uint32 `json:"sources,omitempty"` // Hashes, in ascending order.
	Former  []string `json:"former,omitempty"`  // The latest first.
	// Added is the stamp (logical time) of the latest drain when the name was added, or 0 in the first configuration. Drains up to that stamp
	// also cover their address in the new upstream, in case it is an undetected rename.
	Added uint64 `json:"added,omitempty"`
}

// recordNames records the current and former names of upstreams and listeners.
func (b *Book) recordNames() error {
	var upstreams, listeners []named
	for _, u := range b.View.Upstreams {
		if !u.Removed {
			upstreams = append(upstreams, named{u.Name, hashSources(u.Sources)})
		}
	}
	for _, l := range b.View.Listeners {
		listeners = append(listeners, named{l.Name, hashSources(l.Addresses)})
	}
	return errors.Join(b.recordNamesOf(kindUpstream, upstreams), b.recordNamesOf(kindListener, listeners))
}

// named is an upstream or a listener of the configuration, with the hashes of its sources or addresses.
type named struct {
	name    string
	sources []uint32
}

// recordNamesOf updates the local records of all upstreams or all listeners.
func (b *Book) recordNamesOf(kind string, current []named) (err error) {
	before := b.listLocal(kind)
	isFirstConfiguration := len(before) == 0
	removed := findRemoved(before, current)
	latestDrain := b.latestDrainStamp()
	for _, n := range current {
		value, known := readLocal[nameValue](b, kind, n.name)
		unchanged := known && slices.Equal(value.Sources, n.sources)
		// A removal rewrites even unchanged records: [Drains.hasLeftUpstream] tells from their stamps whether a reload has followed a drain.
		if unchanged && len(removed.records) == 0 {
			continue
		}
		value.Sources = n.sources
		if !known && !isFirstConfiguration {
			value.Added = latestDrain
			value.Former = removed.formerNamesOf(n)
		}
		value.Former = slices.DeleteFunc(value.Former, func(name string) bool { return name == n.name })
		value.Former = value.Former[:min(len(value.Former), maxFormerNames)]
		err = cmp.Or(err, b.writeLocal(kind, n.name, value))
	}
	for _, r := range removed.records {
		err = cmp.Or(err, b.deleteLocal(kind, r.Key))
	}
	return err
}

// latestDrainStamp returns the stamp of the latest drain of an endpoint or its deletion, or 0 if there is none.
func (b *Book) latestDrainStamp() (latest uint64) {
	for _, r := range b.list(KindDrain) {
		latest = max(latest, r.Stamp)
	}
	return latest
}

// removedNames are the upstreams or the listeners that a new configuration has removed.
type removedNames struct {
	records  []records.Record
	former   [][]string       // The former names in each record.
	bySource map[uint32][]int // Indexes into records.
}

func findRemoved(before []records.Record, current []named) removedNames {
	isCurrent := make(map[string]bool, len(current))
	for _, n := range current {
		isCurrent[n.name] = true
	}
	removed := removedNames{
		records:  slicesx.Filter(before, func(r records.Record) bool { return !isCurrent[r.Key] }),
		bySource: make(map[uint32][]int),
	}
	for i, r := range removed.records {
		value := decode[nameValue](r)
		removed.former = append(removed.former, value.Former)
		for _, source := range value.Sources {
			if len(removed.bySource[source]) <= maxFormerNames { // A record could not keep any further names.
				removed.bySource[source] = append(removed.bySource[source], i)
			}
		}
	}
	return removed
}

// formerNamesOf returns the removed names that have a source in common with a new one, each followed by its own former names.
func (r removedNames) formerNamesOf(n named) (former []string) {
	var matches []int
	for _, source := range n.sources {
		matches = append(matches, r.bySource[source]...)
	}
	slices.Sort(matches)
	for _, i := range slices.Compact(matches) {
		former = append(former, r.records[i].Key)
		former = append(former, r.former[i]...)
	}
	return former
}

func hashSources(sources []string) []uint32 {
	hashes := make([]uint32, len(sources))
	for i, s := range sources {
		hashes[i] = uint32(xxhash.Sum64String(s))
	}
	slices.Sort(hashes)
	return hashes[:min(len(hashes), maxSources)]
}

// formerNames holds the former names of upstreams or of listeners, by their current ones.
type formerNames map[string][]string

func (b *Book) formerNames(kind string) formerNames {
	all := make(formerNames)
	for _, r := range b.listLocal(kind) {
		all[r.Key] = decode[nameValue](r).Former
	}
	return all
}

// upstreamChanges returns [nameValue].Added of each upstream, and the stamp of the latest change of their names or sources.
func (b *Book) upstreamChanges() (added map[string]uint64, latest uint64) {
	added = make(map[string]uint64)
	for _, r := range b.listLocal(kindUpstream) {
		added[r.Key] = decode[nameValue](r).Added
		latest = max(latest, r.Stamp)
	}
	return added, latest
}

// currentByFormer maps former names to current ones. Of several successors it takes the last in alphabetical order.
func (n formerNames) currentByFormer() (current map[string]string) {
	for former, successors := range n.successors() {
		if current == nil {
			current = make(map[string]string)
		}
		current[former] = slices.Max(successors)
	}
	return current
}

// Successors maps an upstream's former name to its current names: one for each new upstream that has a source of the removed one.
type Successors map[string][]string

// Successors returns the current names of renamed upstreams. It works before b.View is set.
func (b *Book) Successors() Successors { return b.formerNames(kindUpstream).successors() }

func (n formerNames) successors() Successors {
	successors := make(Successors)
	for name := range n {
		for _, former := range n.withFormer(name)[1:] {
			successors[former] = append(successors[former], name)
		}
	}
	return successors
}

// isOrWasNamed reports whether other is name itself, or one of its former names that has not been reused. Several names can have the same
// former name.
func (n formerNames) isOrWasNamed(name, other string) bool {
	return name == other || !n.isConfigured(other) && slices.Contains(n[name], other)
}

func (n formerNames) isConfigured(name string) bool {
	_, found := n[name]
	return found
}

// withFormer returns name, followed by its former names that have not been reused.
func (n formerNames) withFormer(name string) []string {
	list := []string{name}
	for _, former := range n[name] {
		if !n.isConfigured(former) {
			list = append(list, former)
		}
	}
	return list
}

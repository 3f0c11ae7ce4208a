package intent

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/mqedge/mqedge/internal/records"
)

const (
	maxFormerNames = 4  // They have to fit into the record of a drain.
	maxSources     = 64 // One common source is enough to recognise a rename.
)

// nameValue is the value of the local record of an upstream or listener. Its key is the name.
type nameValue struct {
	Sources []uint32 `json:"sources,omitempty"` // Hashes, in ascending order.
	Former  []string `json:"former,omitempty"`  // The latest first.
	// Added is the stamp of the latest drain at the time when the name was added to the configuration. It is 0 for the names of the first configuration.
	Added uint64 `json:"added,omitempty"`
}

// noteNames records the names of upstreams and listeners, and which earlier ones they continue. Intents are kept by name, and a rename must not end them.
func (b *Book) noteNames() error {
	var upstreams, listeners []named
	for _, u := range b.View.Upstreams {
		if !u.Removed {
			upstreams = append(upstreams, named{u.Name, hashSources(u.Sources)})
		}
	}
	for _, l := range b.View.Listeners {
		listeners = append(listeners, named{l.Name, hashSources(l.Addresses)})
	}
	return errors.Join(b.noteNamesOf(kindUpstream, upstreams), b.noteNamesOf(kindListener, listeners))
}

type named struct {
	name    string
	sources []uint32
}

func (b *Book) noteNamesOf(kind string, current []named) (err error) {
	before := b.notes(kind)
	isCurrent := make(map[string]bool, len(current))
	for _, n := range current {
		isCurrent[n.name] = true
	}
	removed := slices.DeleteFunc(slices.Clone(before), func(r records.Record) bool { return isCurrent[r.Key] })
	gone, withSource := make([]nameValue, len(removed)), make(map[uint32][]int) // The latter has indexes of removed.
	for i, r := range removed {
		gone[i] = decode[nameValue](r)
		for _, s := range gone[i].Sources {
			if len(withSource[s]) <= maxFormerNames { // No more of them could be kept.
				withSource[s] = append(withSource[s], i)
			}
		}
	}
	var latestDrain uint64
	for _, r := range b.list(KindDrain) {
		latestDrain = max(latestDrain, r.Stamp)
	}
	for _, n := range current {
		value, known := note[nameValue](b, kind, n.name)
		// A removal renews the other records, so that their stamps tell when the configuration has last changed.
		if known && len(removed) == 0 && slices.Equal(value.Sources, n.sources) {
			continue
		}
		value.Sources = n.sources
		if !known && len(before) > 0 {
			value.Added = latestDrain
			var continued []int
			for _, s := range n.sources {
				continued = append(continued, withSource[s]...)
			}
			slices.Sort(continued)
			for _, i := range slices.Compact(continued) {
				value.Former = append(append(value.Former, removed[i].Key), gone[i].Former...)
			}
		}
		value.Former = slices.DeleteFunc(value.Former, func(name string) bool { return name == n.name })
		value.Former = value.Former[:min(len(value.Former), maxFormerNames)]
		err = cmp.Or(err, b.writeNote(kind, n.name, value))
	}
	for _, r := range removed {
		err = cmp.Or(err, b.dropNote(kind, r.Key))
	}
	return err
}

func hashSources(sources []string) []uint32 {
	hashes := make([]uint32, len(sources))
	for i, s := range sources {
		hashes[i] = uint32(xxhash.Sum64String(s))
	}
	slices.Sort(hashes)
	return hashes[:min(len(hashes), maxSources)]
}

// names holds the former names of upstreams or of listeners, by their current ones.
type names map[string][]string

func (b *Book) names(kind string) names {
	all := make(names)
	for _, r := range b.notes(kind) {
		all[r.Key] = decode[nameValue](r).Former
	}
	return all
}

// upstreamChanges returns [nameValue].Added of each upstream, and the stamp of the latest change of their names or sources.
func (b *Book) upstreamChanges() (added map[string]uint64, latest uint64) {
	added = make(map[string]uint64)
	for _, r := range b.notes(kindUpstream) {
		added[r.Key], latest = decode[nameValue](r).Added, max(latest, r.Stamp)
	}
	return added, latest
}

// current returns the current names by the former ones.
func (n names) current() (current map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(n)) {
		for _, former := range n.all(name)[1:] {
			if current == nil {
				current = make(map[string]string)
			}
			current[former] = name
		}
	}
	return current
}

// all returns a name and those of its former ones that have not been given to something else since.
func (n names) all(name string) []string {
	list := []string{name}
	for _, former := range n[name] {
		if _, reused := n[former]; !reused {
			list = append(list, former)
		}
	}
	return list
}

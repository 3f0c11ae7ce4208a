package intent

import (
	"cmp"
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/slicesx"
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

// named is an upstream or a listener of the configuration, with the hashes of its sources or addresses.
type named struct {
	name    string
	sources []uint32
}

// noteNamesOf brings the notes of all upstreams or all listeners up to date. A new name that has a source of a removed one continues it.
func (b *Book) noteNamesOf(kind string, current []named) (err error) {
	before := b.notes(kind)
	isFirstConfiguration := len(before) == 0
	removed := findRemoved(before, current)
	latestDrain := b.latestDrainStamp()
	for _, n := range current {
		value, known := note[nameValue](b, kind, n.name)
		unchanged := known && slices.Equal(value.Sources, n.sources)
		// A removal renews the other records, so that their stamps tell when the configuration has last changed.
		if unchanged && len(removed.notes) == 0 {
			continue
		}
		value.Sources = n.sources
		if !known && !isFirstConfiguration {
			value.Added = latestDrain
			value.Former = removed.continuedBy(n)
		}
		value.Former = slices.DeleteFunc(value.Former, func(name string) bool { return name == n.name })
		value.Former = value.Former[:min(len(value.Former), maxFormerNames)]
		err = cmp.Or(err, b.writeNote(kind, n.name, value))
	}
	for _, r := range removed.notes {
		err = cmp.Or(err, b.dropNote(kind, r.Key))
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
	notes    []records.Record
	former   [][]string       // The former names of each of notes.
	bySource map[uint32][]int // Indexes of notes.
}

// findRemoved returns those of the earlier notes whose names are not current.
func findRemoved(before []records.Record, current []named) removedNames {
	isCurrent := make(map[string]bool, len(current))
	for _, n := range current {
		isCurrent[n.name] = true
	}
	removed := removedNames{
		notes:    slicesx.Filter(before, func(r records.Record) bool { return !isCurrent[r.Key] }),
		bySource: make(map[uint32][]int),
	}
	for i, r := range removed.notes {
		value := decode[nameValue](r)
		removed.former = append(removed.former, value.Former)
		for _, source := range value.Sources {
			if len(removed.bySource[source]) <= maxFormerNames { // A note could not keep any further names.
				removed.bySource[source] = append(removed.bySource[source], i)
			}
		}
	}
	return removed
}

// continuedBy returns the removed names that have a source in common with a new one, each followed by its own former names.
func (r removedNames) continuedBy(n named) (former []string) {
	var continued []int
	for _, source := range n.sources {
		continued = append(continued, r.bySource[source]...)
	}
	slices.Sort(continued)
	for _, i := range slices.Compact(continued) {
		former = append(former, r.notes[i].Key)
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
		added[r.Key] = decode[nameValue](r).Added
		latest = max(latest, r.Stamp)
	}
	return added, latest
}

// current returns the current names by the former ones. Of several successors it takes the last in alphabetical order.
func (n names) current() (current map[string]string) {
	for former, successors := range n.successors() {
		if current == nil {
			current = make(map[string]string)
		}
		current[former] = slices.Max(successors)
	}
	return current
}

// Successors holds the current names of upstreams, by a former one. It has several if new upstreams share a source of the removed one.
type Successors map[string][]string

// Successors returns what has become of the upstreams that were renamed. It does not need the view.
func (b *Book) Successors() Successors { return b.names(kindUpstream).successors() }

func (n names) successors() Successors {
	successors := make(Successors)
	for name := range n {
		for _, former := range n.all(name)[1:] {
			successors[former] = append(successors[former], name)
		}
	}
	return successors
}

// continues reports whether [names.all] of a name has another one. Several names can continue the same one, if they share a source.
func (n names) continues(name, other string) bool {
	return name == other || !n.isCurrent(other) && slices.Contains(n[name], other)
}

func (n names) isCurrent(name string) bool {
	_, found := n[name]
	return found
}

// all returns a name and those of its former ones that have not been given to something else since.
func (n names) all(name string) []string {
	list := []string{name}
	for _, former := range n[name] {
		if !n.isCurrent(former) {
			list = append(list, former)
		}
	}
	return list
}

package logins

import (
	"cmp"
	"slices"
	"time"
)

// failures are the failing clients of a subject.
type failures []*Failing

// since returns those that began to fail after a time.
func (all failures) since(t time.Time) failures {
	return slices.DeleteFunc(slices.Clone(all), func(f *Failing) bool { return !f.Since.After(t) })
}

// clients returns how many clients an entry may stand for. One without a name stands for as many as were served from its address, but
// for no more than it has made attempts.
func (f *Failing) clients() int {
	if f.Client.Name != 0 {
		return 1
	}
	return min(f.Attempts, max(f.Neighbours, 1))
}

// clients counts every name as a client.
func (all failures) clients() (n int) {
	for _, f := range all {
		n += f.clients()
	}
	return n
}

// addresses counts the addresses that the clients come from.
func (all failures) addresses() int {
	seen := make(map[uint64]bool)
	for _, f := range all {
		seen[f.Client.Address] = true
	}
	return len(seen)
}

// devices counts the failing devices. A device may make up a name for each attempt, so an address counts for no more devices than were
// served from there, or than have come again with the same name.
func (all failures) devices() (n int) {
	type address struct{ clients, repeated, neighbours int }
	addresses := make(map[uint64]address)
	for _, f := range all {
		a := addresses[f.Client.Address]
		a.clients += f.clients()
		a.neighbours = max(a.neighbours, f.Neighbours)
		cameAgain := f.Attempts > 1 || f.Elsewhere
		if cameAgain {
			a.repeated++
		}
		addresses[f.Client.Address] = a
	}
	for _, a := range addresses {
		plausible := max(a.neighbours, a.repeated, 1)
		n += min(a.clients, plausible)
	}
	return n
}

// cause returns the latest failure with the most common cause. There must be one.
func (all failures) cause() Failure {
	type cause struct{ reason, remedy string }
	causeOf := func(f *Failing) cause { return cause{f.Failure.Reason, f.Failure.Remedy} }
	counts := make(map[cause]int)
	for _, f := range all {
		counts[causeOf(f)] += f.clients()
	}
	return *slices.MaxFunc(all, func(a, b *Failing) int {
		return cmp.Or(cmp.Compare(counts[causeOf(a)], counts[causeOf(b)]), a.Latest.Compare(b.Latest))
	}).Failure
}

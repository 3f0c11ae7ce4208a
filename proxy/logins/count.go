package logins

import (
	"cmp"
	"slices"
	"time"
)

// Peers that may be scanners count if several keep trying. Devices retry, and scanners move on.
const (
	minPersistent      = 5
	persistentAttempts = 3
	persistentFor      = 15 * time.Second
	persistentWithin   = time.Minute // Of the latest attempt.
)

// failures are the failing clients of a subject.
type failures []*Failing

// credible returns those that are probably devices. lost is the number of connections that the subject has lost.
func (all failures) credible(lost int, now time.Time) (devices failures) {
	var strangers failures
	for _, f := range all {
		switch {
		case f.Failure.Doubt == MayBeComplete && (lost < minFleet || f.Neighbours == 0):
		case f.Failure.Doubt == NoDoubt:
			devices = append(devices, f)
		case f.Neighbours > 0:
			limited := *f
			limited.Neighbours = min(f.Neighbours, max(lost, 1)) // A scanner may come through the same load balancer.
			devices = append(devices, &limited)
		case f.isPersistent(now):
			strangers = append(strangers, f)
		}
	}
	if len(strangers) >= minPersistent {
		return append(devices, strangers...)
	}
	return devices
}

func (f *Failing) isPersistent(now time.Time) bool {
	keptTrying := f.Attempts >= persistentAttempts && f.Latest.Sub(f.Since) >= persistentFor
	return keptTrying && now.Sub(f.Latest) < persistentWithin
}

// since returns those that began to fail after a time.
func (all failures) since(t time.Time) failures {
	return slices.DeleteFunc(slices.Clone(all), func(f *Failing) bool { return !f.Since.After(t) })
}

// clients returns how many clients an entry may stand for.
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

// devices allows for a device that makes up a name for each attempt. So an address has only as many devices as were served from there, or
// as have come again with the same name.
func (all failures) devices() (n int) {
	type address struct{ clients, repeated, neighbours int }
	addresses := make(map[uint64]address)
	for _, f := range all {
		a := addresses[f.Client.Address]
		a.clients += f.clients()
		a.neighbours = max(a.neighbours, f.Neighbours)
		if f.Attempts > 1 || f.Elsewhere {
			a.repeated++
		}
		addresses[f.Client.Address] = a
	}
	for _, a := range addresses {
		n += min(a.clients, max(a.neighbours, a.repeated, 1))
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

package logins

import (
	"slices"
	"time"
)

// A stranger is a client whose address and name have not been served. Devices retry or come in crowds, and scanners move on.
const (
	persistentAttempts = 3
	persistentFor      = 15 * time.Second
	persistentWithin   = 3 * time.Minute // The latest attempt must be younger than this. Common libraries pause for up to two minutes.
	// minPersistent is how many strangers must keep trying if their failures are doubtful.
	minPersistent = 5

	// minCrowd strangers count without a retry if they appear within crowdWithin while the fleet is missing.
	minCrowd    = 24
	crowdWithin = 15 * time.Minute
)

// credible returns the failing clients that are probably devices: those that were served before, keep trying, or are part of a crowd.
func (h *History) credible(all failures, now time.Time) (devices failures) {
	var strangers, doubtful failures
	for _, f := range all {
		switch {
		case f.looksComplete(h.lost()):
			continue
		case f.Failure.Doubt == NoDoubt && f.isKnown():
			devices = append(devices, f)
		case f.Failure.Doubt == NoDoubt:
			strangers = append(strangers, f)
		case f.isKnown():
			// A scanner may come through the same load balancer, so the entry stands for no more devices than are missing.
			limited := *f
			limited.Neighbours = min(f.Neighbours, max(h.lost(), 1))
			devices = append(devices, &limited)
		case failures{f}.keepTrying(now):
			doubtful = append(doubtful, f)
		}
	}
	if len(doubtful) >= minPersistent {
		devices = append(devices, doubtful...)
	}
	return append(devices, h.credibleStrangers(strangers, now)...)
}

// credibleStrangers returns those that keep trying or are part of a crowd. It judges each address first, because a device may make up a
// name for each attempt, and because a scanner that tries many names must not make the other scanners count.
func (h *History) credibleStrangers(strangers failures, now time.Time) (devices failures) {
	lately := now.Add(-crowdWithin)
	var others failures
	for _, neighbours := range strangers.byAddress() {
		if neighbours.keepTrying(now) || h.isCrowd(neighbours.since(lately).clients()) {
			devices = append(devices, neighbours...)
		} else {
			others = append(others, neighbours...)
		}
	}
	if h.isCrowd(others.since(lately).devices()) {
		return strangers
	}
	return devices
}

// isCrowd reports whether so many strangers are taken for devices. Thousands always are: they displace each other from the [Log], which
// then cannot tell who was served or keeps trying.
func (h *History) isCrowd(strangers int) bool {
	if h.isMissingFleet() {
		return strangers >= minCrowd
	}
	return strangers >= maxMany
}

// isKnown reports whether the client's name or address has been served.
func (f *Failing) isKnown() bool { return f.WasServed || f.Neighbours > 0 }

// looksComplete reports whether a short exchange is taken for the normal end of its protocol. It is a failure only if the subject has lost
// a fleet, and the client used to stay connected.
func (f *Failing) looksComplete(lost int) bool {
	usedToStay := lost >= minFleet && f.isKnown()
	return f.Failure.Doubt == MayBeComplete && !usedToStay
}

// keepTrying reports whether these clients together have tried several times over a while, and have not given up. There must be one.
func (all failures) keepTrying(now time.Time) bool {
	first := slices.MinFunc(all, func(a, b *Failing) int { return a.Since.Compare(b.Since) }).Since
	var latest time.Time
	attempts := 0
	for _, f := range all {
		latest = later(latest, f.Latest)
		attempts += f.Attempts
	}
	keptTrying := attempts >= persistentAttempts && latest.Sub(first) >= persistentFor
	return keptTrying && now.Sub(latest) < persistentWithin
}

func (all failures) byAddress() map[uint64]failures {
	groups := make(map[uint64]failures)
	for _, f := range all {
		groups[f.Client.Address] = append(groups[f.Client.Address], f)
	}
	return groups
}

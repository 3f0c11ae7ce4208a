package logins

import (
	"slices"
	"time"
)

// This file separates real devices from scanners among the failing clients, so that scanners raise no alarm. A client is known if a login
// has succeeded from its address or with its name (client id or certificate name). An unknown client counts as a device only if it keeps
// trying, or if many appear together (a crowd), because scanners do neither. The fleet is the set of devices that were recently connected.

const (
	// A client keeps trying if it has made persistentAttempts attempts that span persistentFor.
	persistentAttempts = 3
	persistentFor      = 15 * time.Second
	persistentWithin   = 3 * time.Minute // The latest attempt must be younger than this. Common libraries pause for up to two minutes.
	// A failure has a [Doubt] if it may be just a scan or a normal close. Unknown clients with such failures count only if minPersistent of
	// them keep trying.
	minPersistent = 5

	// While half of the fleet is gone, minCrowd unknown clients that appear within crowdWindow are a crowd.
	minCrowd    = 24
	crowdWindow = 15 * time.Minute
)

// likelyDevices returns the failing clients that are probably devices: those that are known, keep trying, or are part of a crowd.
func (h *History) likelyDevices(all failingClients, now time.Time) (devices failingClients) {
	var unknown, doubtful failingClients
	for _, f := range all {
		switch {
		case f.isNormalClose(h.lostConnections()):
			continue
		case f.Failure.Doubt == NoDoubt && f.isKnown():
			devices = append(devices, f)
		case f.Failure.Doubt == NoDoubt:
			unknown = append(unknown, f)
		case f.isKnown():
			// A nameless entry counts as up to Neighbours clients, the number served from its address. That would inflate a scanner
			// behind a load balancer, so cap the number at the connections that were really lost.
			limited := *f
			limited.Neighbours = min(f.Neighbours, max(h.lostConnections(), 1))
			devices = append(devices, &limited)
		case failingClients{f}.keepTrying(now):
			doubtful = append(doubtful, f)
		}
	}
	if len(doubtful) >= minPersistent {
		devices = append(devices, doubtful...)
	}
	return append(devices, h.likelyNewDevices(unknown, now)...)
}

// likelyNewDevices returns the unknown clients that keep trying or are part of a crowd. It first judges all clients of one address
// together, because a device may make up a name for each attempt. Across addresses it counts devices, not names, so that one scanner with
// many names does not turn all other scanners into a crowd.
func (h *History) likelyNewDevices(unknown failingClients, now time.Time) (devices failingClients) {
	windowStart := now.Add(-crowdWindow)
	var others failingClients
	for _, sameAddress := range unknown.byAddress() {
		if sameAddress.keepTrying(now) || h.isCrowd(sameAddress.since(windowStart).clients()) {
			devices = append(devices, sameAddress...)
		} else {
			others = append(others, sameAddress...)
		}
	}
	if crowdAcrossAddresses := h.isCrowd(others.since(windowStart).distinctDevices()); crowdAcrossAddresses {
		return unknown
	}
	return devices
}

// isCrowd reports whether this many unknown clients count as devices. A very large number always does, because a few thousand clients
// overflow the [Log], which then cannot tell who is known or keeps trying.
func (h *History) isCrowd(unknownClients int) bool {
	if h.isMissingFleet() {
		return unknownClients >= minCrowd
	}
	return unknownClients >= maxAlarmThreshold
}

func (f *Failing) isKnown() bool { return f.WasServed || f.Neighbours > 0 }

// isNormalClose reports whether the endpoint has closed right after its response, as is normal in some protocols. But it returns false
// for a known client if many connections were lost, because connections are then probably meant to stay open.
func (f *Failing) isNormalClose(lostConnections int) bool {
	closeIsSuspicious := lostConnections >= minAlarmThreshold && f.isKnown()
	closedAfterResponse := f.Failure.Doubt == MayBeComplete
	return closedAfterResponse && !closeIsSuspicious
}

// keepTrying reports whether these clients together have tried several times over a while, and have not given up. all must not be empty.
func (all failingClients) keepTrying(now time.Time) bool {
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

func (all failingClients) byAddress() map[uint64]failingClients {
	groups := make(map[uint64]failingClients)
	for _, f := range all {
		groups[f.Client.Address] = append(groups[f.Client.Address], f)
	}
	return groups
}

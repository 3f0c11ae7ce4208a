package announce

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/discovery/gossip"
)

const (
	// maxStartup is how long endpoints that are ready wait for the Docker Engine, for gossip to join, and for the first checks of the others.
	maxStartup = 3 * time.Second
	// startupRetry is how often a waiting announcement is tried again, because gossip does not say when it has learned something.
	startupRetry = 200 * time.Millisecond
)

// startup delays the first announcement of a process. That announcement replaces the one of a previous process that was stopped or killed,
// so edges would move the clients of every endpoint that it lacks.
type startup struct {
	done             bool
	containersListed bool // The Engine has reported its containers.
	overdue          bool // maxStartup has passed.
}

// finishStartup reports whether the entries may be announced. The first time, it marks the entries that the previous process has announced.
// a.mu is held.
func (a *Announcer) finishStartup() bool {
	if a.startup.done {
		return true
	}
	hasJoined := a.hasJoined() // Before Orphans, which is complete only afterwards.
	orphans := a.config.Node.Orphans()
	inherited := a.unverifiedAmong(orphans)
	awaitsEngine := a.config.Docker != nil && !a.startup.containersListed
	isContainer := func(o gossip.Announcement) bool { return o.Facts[FactContainer] != "" }
	mayLackContainers := awaitsEngine && slices.ContainsFunc(orphans, isContainer)
	// The edges use the previous announcement meanwhile, so this wait needs no time limit.
	wouldInterruptService := mayLackContainers || slices.ContainsFunc(inherited, (*entry).awaitsFirstCheck)
	mayLearnOfOrphans := !hasJoined && slices.ContainsFunc(a.entries, (*entry).isUnverified)
	incomplete := awaitsEngine || mayLearnOfOrphans || slices.ContainsFunc(a.entries, (*entry).awaitsFirstCheck)
	// There is no time limit while no entry is ready.
	mustNotWait := a.startup.overdue && slices.ContainsFunc(a.entries, func(e *entry) bool { return e.health.announced })
	if wouldInterruptService || incomplete && !mustNotWait {
		return false
	}
	for _, e := range inherited {
		e.health.inherited = true
		a.log.Warn("endpoint is announced as down", "service", e.Service, "address", e.Addr, "reason", e.checkError)
	}
	a.startup.done = true
	return true
}

// hasJoined reports whether gossip has tried to reach the other members. a.mu is held.
func (a *Announcer) hasJoined() bool {
	select {
	case <-a.config.Node.Joined():
		return true
	default:
		return false
	}
}

// unverifiedAmong returns the entries that have not passed a check, and are among the announcements. a.mu is held.
func (a *Announcer) unverifiedAmong(announcements []gossip.Announcement) (found []*entry) {
	keys := make(map[endpointKey]bool, len(announcements))
	for _, one := range announcements {
		keys[endpointKey{one.Service, one.Addr}] = true
	}
	for _, e := range a.entries {
		if e.isUnverified() && keys[a.resolvedKey(e)] {
			found = append(found, e)
		}
	}
	return found
}

// isUnverified reports whether the entry is valid, but has never passed its check. Announcer.mu is held.
func (e *entry) isUnverified() bool { return e.refusal == "" && !e.health.announced }

// awaitsFirstCheck reports whether the entry is not announced only because no check has finished yet. Announcer.mu is held.
func (e *entry) awaitsFirstCheck() bool { return e.isUnverified() && e.health.initialFailures == 0 }

// startupOverdue announces what is ready after maxStartup.
func (a *Announcer) startupOverdue() {
	a.mu.Lock()
	a.startup.overdue = true
	a.mu.Unlock()
	a.retryStartup()
}

// retryStartup makes the first announcement if it need not wait any longer, and reports whether it has been made.
func (a *Announcer) retryStartup() (isDone bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if isConfigured := a.config.Node != nil; isConfigured && !a.startup.done {
		a.announce()
	}
	return a.startup.done
}

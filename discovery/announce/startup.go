package announce

import (
	"slices"
	"time"
)

// maxStartup is how long endpoints that are ready wait for the Docker Engine, and for the first checks of the others.
const maxStartup = 3 * time.Second

// startup delays the first announcement of a process. That announcement replaces the one of a previous process that was killed, so edges
// would move the clients of every endpoint that it lacks.
type startup struct {
	done             bool
	containersListed bool // The Engine has reported its containers.
	overdue          bool // maxStartup has passed.
}

// mustWait reports whether it is too early to announce the entries. There is no time limit while none of them is ready.
func (s startup) mustWait(entries []*entry, followsDocker bool) bool {
	if s.done {
		return false
	}
	awaitsEngine := followsDocker && !s.containersListed
	incomplete := awaitsEngine || slices.ContainsFunc(entries, (*entry).awaitsFirstCheck)
	anyReady := slices.ContainsFunc(entries, func(e *entry) bool { return e.health.announced })
	mustNotWait := s.overdue && anyReady
	return incomplete && !mustNotWait
}

// awaitsFirstCheck reports whether the entry is not announced only because no check has finished yet. Announcer.mu is held.
func (e *entry) awaitsFirstCheck() bool {
	return e.refusal == "" && !e.health.announced && e.health.initialFailures == 0
}

// startupOverdue announces what is ready after maxStartup.
func (a *Announcer) startupOverdue() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.startup.overdue = true
	if isConfigured := a.config.Node != nil; isConfigured {
		a.announce()
	}
}

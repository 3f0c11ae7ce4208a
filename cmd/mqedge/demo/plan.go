package demo

import "time"

const (
	minDuration = 10 * time.Second // the scenes need that long
	storyLength = 30 * time.Second // if a playground follows

	// timeout is how long something may take before a promise counts as broken. On an idle machine everything takes a
	// fraction of a second. This is long enough for a machine with ten times the load that it can handle.
	timeout = 10 * time.Second

	// maxTrialWait is how long a hook server that has returned may get no messages. If calls were open when it was killed, the edge
	// ejects it, and later tries it with logins first, because another server can repeat those. No device logs in during that scene.
	maxTrialWait = 10 * time.Second

	// maxOutage is how long a hook server is away at most. The edge tries to connect less and less often; after this
	// time, still within timeout.
	maxOutage = 3 * time.Second
)

// plan has the times of the scenes from the start.
type plan struct {
	reload, kill, revive, add, withdraw, killHooks, reviveHooks, end time.Duration

	failTimeout time.Duration // fail_timeout of the edge
	drainOver   time.Duration // drain.over of the edge
}

// planFor scales the scenes to a duration. Zero means that a playground follows them.
func planFor(d time.Duration) plan {
	if d == 0 {
		p := planFor(storyLength)
		p.end = 0                 // The playground opens right after the last scene.
		p.drainOver = time.Second // so that Ctrl-C takes effect soon
		return p
	}
	d = max(d, minDuration)
	unit := d / 24
	drainOver := min(max(2*unit, time.Second), 3*time.Second).Truncate(100 * time.Millisecond) // The edge's messages quote it.
	return plan{
		reload: 2*unit + unit/2, kill: 5 * unit, revive: 8 * unit, add: 10 * unit, withdraw: 12 * unit,
		killHooks: 15 * unit, reviveHooks: 15*unit + min(11*unit/4, maxOutage), end: d - drainOver - unit/2,
		failTimeout: drainOver,
		drainOver:   drainOver,
	}
}

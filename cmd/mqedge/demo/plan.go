package demo

import "time"

const (
	minDuration = 10 * time.Second // The scenes need that long.
	storyLength = 30 * time.Second // How long the scenes take if Options.Duration is 0.

	// timeout is how long the demo waits for an effect before its check fails. On an idle host most effects take a fraction of a second,
	// but a slow host must not break a promise. It also exceeds the time for which a failed hook call stays in the list of problems.
	timeout = time.Minute

	// drainGrace is how long the edge waits for its last connections after a drain has disconnected the devices.
	drainGrace = 10 * time.Second

	// maxTrialWait is how long a restarted hook server may get no calls about messages. If calls were in flight when it was killed, the
	// edge first sends it only authenticate and authorize calls, which are safe to retry elsewhere. No device logs in during that scene,
	// so this trial phase lasts until its timeout.
	maxTrialWait = 10 * time.Second

	// maxOutage limits how long the killed hook server stays down. The edge redials with exponential backoff, so a longer outage would
	// delay the next scene.
	maxOutage = 3 * time.Second
)

// plan is the demo's schedule: when each scene begins, measured from the start.
type plan struct {
	reload, kill, revive, add, withdraw, killHooks, reviveHooks, end time.Duration

	failTimeout time.Duration // The edge's fail_timeout.
	drainOver   time.Duration // The edge's drain.over: the time over which a drain spreads its disconnects.
}

// planFor scales the scenes to a duration. Zero means that the playground follows them: the demo keeps serving until Ctrl-C.
func planFor(d time.Duration) plan {
	if d == 0 {
		p := planFor(storyLength)
		p.end = 0                 // The playground opens right after the last scene.
		p.drainOver = time.Second // Ctrl-C should take effect soon.
		return p
	}
	d = max(d, minDuration)
	unit := d / 24
	// The value is rounded, because the edge's messages quote it.
	drainOver := min(max(2*unit, time.Second), 3*time.Second).Truncate(100 * time.Millisecond)
	return plan{
		reload: 2*unit + unit/2, kill: 5 * unit, revive: 8 * unit, add: 10 * unit, withdraw: 12 * unit,
		killHooks: 15 * unit, reviveHooks: 15*unit + min(11*unit/4, maxOutage), end: d - drainOver - unit/2,
		failTimeout: drainOver,
		drainOver:   drainOver,
	}
}

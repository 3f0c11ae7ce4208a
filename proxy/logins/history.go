package logins

import (
	"cmp"
	"time"
)

const (
	// period is the unit in which the size of a fleet is remembered. It counts for between one and two periods.
	period = 15 * time.Minute
	// deadConnectionTime is how long the old connection of a device that already fails may still be open.
	deadConnectionTime = 5 * time.Minute

	// The lead of failed over served attempts stays within these bounds, so that only the latest attempts count.
	minLead, maxLead = -5, 10
	// minFailures is the lead from which a single device is reported, if the fleet is missing.
	minFailures = 5

	// A lockout needs as many failing devices as the fleet has, within these bounds. In a large fleet, fewer may fail in a row by chance.
	minLockedOut, maxLockedOut = 2, 5
	// Many clients are 1 % of those that are served, within these bounds. The upper one fits into a [Log].
	minFleet, maxMany = 10, 1000
)

// Level is how bad the logins of a subject are. The values are part of the handover.
type Level int

const (
	Fine      Level = iota
	Refusing        // Most attempts fail, but that has not cost the subject its fleet.
	LockedOut       // Most attempts fail, and the fleet is missing.
)

// History is what a judge remembers of a subject. It is passed to the next process in an upgrade.
type History struct {
	Subject
	Level     Level   `json:"level,omitempty"`
	Clients   int     `json:"clients,omitempty"`   // How many clients fail. It is 0 if the level is Fine.
	Addresses int     `json:"addresses,omitempty"` // How many addresses they have. Older versions do not pass it on.
	Cause     Failure `json:"cause,omitzero"`      // Why most of them fail.
	Through   string  `json:"through,omitempty"`   // The listener of the latest failure.

	Connected int       `json:"connected,omitempty"`
	Fleet     [2]Fleet  `json:"fleet"`              // In this period and the previous one.
	Began     time.Time `json:"began"`              // When this period began.
	WholeAt   time.Time `json:"whole_at,omitzero"`  // When nearly all of the fleet was last connected.
	ServedAt  time.Time `json:"served_at,omitzero"` // The latest login that was served.
	FineAt    time.Time `json:"fine_at,omitzero"`   // When the level was last Fine.
	Lead      int       `json:"lead,omitempty"`     // Positive if most of the latest attempts have failed.

	quietSince time.Time // Since when the failures no longer justify the level. It is zero while they do.
}

// Fleet is what a subject has served in a period.
type Fleet struct {
	Peak   int `json:"peak,omitempty"` // The most connections at one time.
	Logins int `json:"logins,omitempty"`
}

// Peak returns the most connections that the subject has recently had.
func (h *History) Peak() int { return max(h.Fleet[0].Peak, h.Fleet[1].Peak) }

// lost returns how many connections are missing from the recent peak.
func (h *History) lost() int { return h.Peak() - h.Connected }

// logins returns how many logins the subject has recently served.
func (h *History) logins() int { return h.Fleet[0].Logins + h.Fleet[1].Logins }

// mostFail reports whether most of the latest attempts have failed.
func (h *History) mostFail() bool { return h.Lead > 0 }

// isMissingFleet reports whether at least half of the recent peak is gone. That also holds if the subject has never served anybody.
func (h *History) isMissingFleet() bool { return h.Connected <= h.Peak()/2 }

// observe adds what has happened since the previous call.
func (h *History) observe(connected int, t Tally, now time.Time) {
	periodIsOver := now.Sub(h.Began) >= period
	if periodIsOver && h.Level == Fine { // An outage must not become the normal state.
		h.Fleet[1] = h.Fleet[0]
		h.Fleet[0] = Fleet{}
		h.Began = now
	}
	h.Connected = max(connected-t.Unsettled, 0)
	h.Fleet[0].Peak = max(h.Fleet[0].Peak, h.Connected)
	h.Fleet[0].Logins += t.Served
	if nearlyAll := h.Peak() * 9 / 10; h.Connected > nearlyAll {
		h.WholeAt = now
	}
	h.ServedAt = later(h.ServedAt, t.ServedAt)
	h.Lead = min(max(h.Lead+t.Failed-t.Served, minLead), maxLead)
}

// judge sets the level. It falls if a client was served or blocked, and otherwise only as [History.outlastsPause] allows.
func (h *History) judge(all failures, t Tally, now time.Time) {
	if h.hasGotMovedClients() {
		h.Level = Fine
		h.Lead = 0
	}
	level := Fine
	var failing failures
	// A lockout may last although most attempts succeed: a few backends may log in more often than the fleet still tries.
	if h.mostFail() || h.Level == LockedOut {
		failing = h.credible(all, now)
		level = h.levelOf(failing)
	}
	hasProgress := t.Served+t.Blocked > 0
	if level < h.Level && !hasProgress {
		h.quietSince = cmp.Or(h.quietSince, now)
		if h.outlastsPause(now.Sub(h.quietSince)) {
			return
		}
	}
	h.quietSince = time.Time{}
	h.Level = level
	if level == Fine {
		h.Clients = 0
		h.Addresses = 0
		h.Cause = Failure{}
		h.FineAt = now
		return
	}
	h.Clients = failing.clients()
	h.Addresses = failing.addresses()
	h.Cause = failing.cause()
}

// outlastsPause reports whether the level stays although the attempts have paused. Devices that are locked out try less and less often, so
// it does if the subject had a fleet. A standby edge, however, would wait forever for the login that ends its trouble.
func (h *History) outlastsPause(pause time.Duration) bool {
	hadFleet := h.Peak() > 0 || h.logins() > 0
	return hadFleet || pause < memory
}

// hasGotMovedClients reports whether an endpoint that was locked out serves clients again. Those that have moved live are in no log.
func (h *History) hasGotMovedClients() bool {
	if !h.isEndpoint() || h.Level != LockedOut {
		return false
	}
	return !h.isMissingFleet() && h.Connected >= maxLockedOut
}

// levelOf returns the level that these failing clients justify. Without a lockout, a subject is refusing if most attempts fail, and either
// its fleet is missing while a device keeps failing, or many clients fail.
func (h *History) levelOf(failing failures) Level {
	if h.locksOutFleet(failing) || h.locksOutVisitors(failing) {
		return LockedOut
	}
	if !h.mostFail() {
		return Fine
	}
	keepsFailing := len(failing) > 0 && h.Lead >= minFailures
	if h.isMissingFleet() && keepsFailing {
		return Refusing
	}
	many := min(max(h.Connected/100, minFleet), maxMany)
	if failing.clients() >= many {
		return Refusing
	}
	return Fine
}

// locksOutFleet reports whether the fleet is missing, and the failures explain why. Otherwise it may be asleep, or have gone to another
// edge. They explain it if enough devices have begun to fail since the latest success, or if half as many fail as the fleet had.
func (h *History) locksOutFleet(failing failures) bool {
	if !h.isMissingFleet() {
		return false
	}
	// Clients that already failed while the fleet was served are not part of it.
	sinceLastSuccess := failing.since(later(h.WholeAt, h.ServedAt))
	nobodyGetsIn := sinceLastSuccess.devices() >= h.enoughForLockout()
	ofFleet := failing.since(h.WholeAt.Add(-deadConnectionTime))
	halfOfFleet := min(h.Peak()/2, maxMany)
	lostOnesFail := h.lost() >= minFleet && ofFleet.devices() >= halfOfFleet
	return nobodyGetsIn || lostOnesFail
}

// locksOutVisitors reports whether a fleet that connects only for a moment is locked out. Its connections are not missed, because there
// were few at any time. It is locked out if at least as many visitors have begun to fail since the latest login as clients stay connected.
func (h *History) locksOutVisitors(failing failures) bool {
	if h.isEndpoint() { // Visitors get in at another endpoint.
		return false
	}
	visits := h.logins() - h.Peak()
	lockedOut := min(visits, failing.since(h.ServedAt).devices())
	return lockedOut >= max(h.Connected, minFleet)
}

// enoughForLockout returns how many devices must fail, without a success in between, to show that nobody gets in.
func (h *History) enoughForLockout() int {
	if h.isEndpoint() { // An empty endpoint is the first choice of every device with a wrong password.
		return maxLockedOut
	}
	devices := h.Peak()
	if devices <= 1 { // Its devices may connect only for a moment.
		devices = h.logins()
	}
	return min(max(devices, minLockedOut), maxLockedOut)
}

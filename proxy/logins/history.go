package logins

import "time"

const (
	// period is the unit in which the size of a fleet is remembered. It counts for between one and two periods.
	period = 15 * time.Minute
	// deadConnectionTime is how long the old connection of a device that already fails may still be open.
	deadConnectionTime = 5 * time.Minute

	// The lead of failed over served attempts stays within these bounds, so that only the latest attempts count.
	minLead, maxLead = -5, 10
	// minFailures is the lead from which a single device is reported, if the fleet is missing.
	minFailures = 5

	// A lockout needs as many devices as the fleet has, within these bounds. Fewer of a large fleet fail in a row by chance.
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
	Level   Level   `json:"level,omitempty"`
	Clients int     `json:"clients,omitempty"` // How many fail, unless the level is Fine,
	Cause   Failure `json:"cause,omitzero"`    // and why most of them do.
	Through string  `json:"through,omitempty"` // The listener of the latest failure.

	Connected int       `json:"connected,omitempty"`
	Fleet     [2]Fleet  `json:"fleet"`              // In this period and the previous one.
	Began     time.Time `json:"began"`              // This period.
	WholeAt   time.Time `json:"whole_at,omitzero"`  // When nearly all of the fleet was last connected.
	ServedAt  time.Time `json:"served_at,omitzero"` // The latest login that was served.
	FineAt    time.Time `json:"fine_at,omitzero"`   // When the level was last Fine.
	Lead      int       `json:"lead,omitempty"`     // Positive if most of the latest attempts have failed.
}

// Fleet is what a subject has served in a period.
type Fleet struct {
	Peak   int `json:"peak,omitempty"` // Of its connections.
	Logins int `json:"logins,omitempty"`
}

// Peak returns the most connections that the subject has recently had.
func (h *History) Peak() int { return max(h.Fleet[0].Peak, h.Fleet[1].Peak) }

func (h *History) lost() int { return h.Peak() - h.Connected }

func (h *History) mostFail() bool { return h.Lead > 0 }

// isMissingFleet also holds if the subject has never served anybody.
func (h *History) isMissingFleet() bool { return h.Connected <= h.Peak()/2 }

// observe adds what has happened since the previous call.
func (h *History) observe(connected int, t Tally, now time.Time) {
	if now.Sub(h.Began) >= period && h.Level == Fine { // An outage must not become the normal state.
		h.Fleet = [2]Fleet{1: h.Fleet[0]}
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

// judge sets the level. A pause of the attempts does not lower it, because devices that are locked out try less and less often.
func (h *History) judge(all failures, t Tally, now time.Time) {
	if h.hasGotMovedClients() {
		h.Level, h.Lead = Fine, 0
	}
	level, failing := Fine, failures(nil)
	if h.mostFail() || h.Level == LockedOut { // A few backends may log in more often than the fleet still tries.
		failing = all.credible(h.lost(), now)
		level = h.levelOf(failing)
	}
	if level < h.Level && t.Served+t.Blocked == 0 {
		return
	}
	h.Level, h.Clients, h.Cause = level, 0, Failure{}
	if level == Fine {
		h.FineAt = now
		return
	}
	h.Clients, h.Cause = failing.clients(), failing.cause()
}

// hasGotMovedClients reports whether an endpoint that was locked out serves clients again. Those that have moved live are in no log.
func (h *History) hasGotMovedClients() bool {
	return h.Endpoint != "" && h.Level == LockedOut && !h.isMissingFleet() && h.Connected >= maxLockedOut
}

func (h *History) levelOf(failing failures) Level {
	many := min(max(h.Connected/100, minFleet), maxMany)
	switch {
	case h.isMissingFleet() && h.isLockedOut(failing), h.locksOutVisitors(failing):
		return LockedOut
	case !h.mostFail():
		return Fine
	case h.isMissingFleet() && len(failing) > 0 && h.Lead >= minFailures:
		return Refusing
	case failing.clients() >= many:
		return Refusing
	}
	return Fine
}

// isLockedOut reports whether the failures explain why the fleet is missing. It may also be asleep, or have gone to another edge.
func (h *History) isLockedOut(failing failures) bool {
	// Clients that already failed while the fleet was served are not part of it.
	nobodyGetsIn := failing.since(later(h.WholeAt, h.ServedAt)).devices() >= h.enoughForLockout()
	ofFleet := failing.since(h.WholeAt.Add(-deadConnectionTime))
	lostOnesFail := h.lost() >= minFleet && ofFleet.devices() >= min(h.Peak()/2, maxMany)
	return nobodyGetsIn || lostOnesFail
}

// locksOutVisitors is for a fleet that connects only for a moment, beside fewer clients that stay.
func (h *History) locksOutVisitors(failing failures) bool {
	if h.Endpoint != "" { // They get in elsewhere.
		return false
	}
	visits := h.logins() - h.Peak()
	lockedOut := min(visits, failing.since(h.ServedAt).devices())
	return lockedOut >= max(h.Connected, minFleet)
}

func (h *History) logins() int { return h.Fleet[0].Logins + h.Fleet[1].Logins }

func (h *History) enoughForLockout() int {
	if h.Endpoint != "" { // An empty endpoint is the first choice of every device with a wrong password.
		return maxLockedOut
	}
	devices := h.Peak()
	if devices <= 1 { // Its devices may connect only for a moment.
		devices = h.logins()
	}
	return min(max(devices, minLockedOut), maxLockedOut)
}

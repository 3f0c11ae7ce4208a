package logins

import (
	"cmp"
	"time"
)

// This file decides whether failing logins are an outage. A few clients with wrong passwords are normal. It is a lockout if the fleet, the
// devices that are normally connected, has gone and cannot log in again. The fleet's size is taken to be the recent peak of connections.
// A device that makes up its client ids appears as many clients.

const (
	// period is how often History.Fleet is rotated. So the peak number of connections is remembered for between one and two periods.
	period = 15 * time.Minute
	// deadConnectionTime is how long a device's dead connection may still count as open while its new logins already fail.
	deadConnectionTime = 5 * time.Minute

	// History.Lead is how far failed attempts outnumber successful ones. It is clamped so that only the latest attempts count.
	minFailureLead, maxFailureLead = -5, 10
	// If the fleet is missing, this lead is reported even if a single device causes it.
	failureLeadToReport = 5

	// A lockout is reported when a number of devices fail without a success in between. That number is the fleet's size, clamped to these
	// bounds. Fewer devices could fail in a row by chance.
	minLockedOut, maxLockedOut = 2, 5

	// minAlarmThreshold is the minimum for alarms that need "many" failing clients or lost connections.
	minAlarmThreshold = 10
	// maxAlarmThreshold caps the thresholds that grow with the fleet, because a [Log] holds only a few thousand failing clients.
	maxAlarmThreshold = 1000
)

// Level is the severity of the login failures at a [Subject]. An upgrade passes the numeric values to the next process.
type Level int

const (
	Fine      Level = iota
	Refusing        // Most attempts fail, but there is no sign that the fleet is locked out.
	LockedOut       // Most attempts fail, and the fleet is missing.
)

// History is what a [Judge] remembers about the logins at one subject: a listener, an upstream or an endpoint. It is passed to the next
// process in an upgrade.
type History struct {
	Subject
	Level     Level   `json:"level,omitempty"`
	Clients   int     `json:"clients,omitempty"`   // How many clients fail. It is 0 if the level is Fine.
	Addresses int     `json:"addresses,omitempty"` // How many addresses they have.
	Cause     Failure `json:"cause,omitzero"`      // Why most of them fail.
	Through   string  `json:"through,omitempty"`   // The name of the listener at which an attempt last failed.

	Connected int       `json:"connected,omitempty"` // How many clients are logged in.
	Fleet     [2]Fleet  `json:"fleet"`               // The fleet's size and logins, in this period and the previous one.
	Began     time.Time `json:"began"`               // When this period began.
	WholeAt   time.Time `json:"whole_at,omitzero"`   // When nearly the whole fleet was last connected.
	ServedAt  time.Time `json:"served_at,omitzero"`  // The latest successful login.
	FineAt    time.Time `json:"fine_at,omitzero"`    // When the level was last Fine.
	Lead      int       `json:"lead,omitempty"`      // Failed minus successful attempts.

	pausedSince time.Time // When the failures subsided although no client was served, or zero.
}

// Fleet counts the connections and successful logins of a subject in one period.
type Fleet struct {
	Peak   int `json:"peak,omitempty"` // The most connections at one time.
	Logins int `json:"logins,omitempty"`
}

// Peak returns the most connections that the subject has recently had.
func (h *History) Peak() int { return max(h.Fleet[0].Peak, h.Fleet[1].Peak) }

func (h *History) lostConnections() int { return h.Peak() - h.Connected }

// logins returns how many logins the subject has recently served.
func (h *History) logins() int { return h.Fleet[0].Logins + h.Fleet[1].Logins }

// mostFail reports whether most of the latest attempts have failed.
func (h *History) mostFail() bool { return h.Lead > 0 }

// isMissingFleet reports whether at least half of the recent peak is gone. That also holds if the subject has never served anybody.
func (h *History) isMissingFleet() bool { return h.Connected <= h.Peak()/2 }

// observe records the current number of connections, and the attempts since the previous call.
func (h *History) observe(connected int, t Tally, now time.Time) {
	periodIsOver := now.Sub(h.Began) >= period
	if periodIsOver && h.Level == Fine { // An outage must not become the normal state.
		h.Fleet[1] = h.Fleet[0]
		h.Fleet[0] = Fleet{}
		h.Began = now
	}
	h.Connected = max(connected-t.Unsettled, 0) // Leave out connections whose login has not succeeded yet.
	h.Fleet[0].Peak = max(h.Fleet[0].Peak, h.Connected)
	h.Fleet[0].Logins += t.Served
	if nearlyAll := h.Peak() * 9 / 10; h.Connected > nearlyAll {
		h.WholeAt = now
	}
	h.ServedAt = later(h.ServedAt, t.ServedAt)
	h.Lead = min(max(h.Lead+t.Failed-t.Served, minFailureLead), maxFailureLead)
}

// judge sets the level from the failing clients. A lower level applies at once if, since the previous call, a client has logged in or
// an operator has blocked a failing client. Otherwise the attempts may merely have paused; see [History.keepsLevelDuringPause].
func (h *History) judge(all failingClients, t Tally, now time.Time) {
	if h.recoveredByLiveMoves() {
		h.Level = Fine
		h.Lead = 0
	}
	level := Fine
	var failing failingClients
	// A lockout may last although most attempts succeed: a few backend services may log in more often than the fleet retries.
	if h.mostFail() || h.Level == LockedOut {
		failing = h.likelyDevices(all, now)
		level = h.levelOf(failing)
	}
	mayBePause := t.Served == 0 && t.Blocked == 0
	if level < h.Level && mayBePause {
		h.pausedSince = cmp.Or(h.pausedSince, now)
		if h.keepsLevelDuringPause(now.Sub(h.pausedSince)) {
			return
		}
	}
	h.pausedSince = time.Time{}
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
	h.Cause = failing.mostCommonCause()
}

// keepsLevelDuringPause reports whether the level stays although the attempts have paused. With a fleet it stays, because the devices may
// only be backing off. Without a fleet the level expires, because a standby proxy may never see the successful login that would reset it.
func (h *History) keepsLevelDuringPause(pause time.Duration) bool {
	hadFleet := h.Peak() > 0 || h.logins() > 0
	return hadFleet || pause < failureRetention
}

// recoveredByLiveMoves reports whether an endpoint that was locked out has clients again. It goes by the number of connections, because
// clients that arrive by a live move appear in no [Log].
func (h *History) recoveredByLiveMoves() bool {
	if !h.isEndpoint() || h.Level != LockedOut {
		return false
	}
	return !h.isMissingFleet() && h.Connected >= maxLockedOut
}

// levelOf returns the level that these failing clients justify.
func (h *History) levelOf(failing failingClients) Level {
	if h.locksOutFleet(failing) || h.locksOutBriefClients(failing) {
		return LockedOut
	}
	if !h.mostFail() {
		return Fine
	}
	keepsFailing := len(failing) > 0 && h.Lead >= failureLeadToReport
	if h.isMissingFleet() && keepsFailing {
		return Refusing
	}
	many := min(max(h.Connected/100, minAlarmThreshold), maxAlarmThreshold)
	if failing.clients() >= many {
		return Refusing
	}
	return Fine
}

// locksOutFleet reports whether the fleet is missing because its logins fail, rather than because it is asleep or has gone to another
// edge. Either of two signs is enough: several devices have begun to fail since the latest success, or half the fleet is failing.
func (h *History) locksOutFleet(failing failingClients) bool {
	if !h.isMissingFleet() {
		return false
	}
	// Clients that already failed while the fleet was connected are not part of it.
	fleetLastConnected := h.WholeAt
	sinceLastSuccess := failing.since(later(fleetLastConnected, h.ServedAt))
	severalFailInARow := sinceLastSuccess.distinctDevices() >= h.enoughForLockout()
	fleetMembers := failing.since(fleetLastConnected.Add(-deadConnectionTime))
	halfOfFleet := min(h.Peak()/2, maxAlarmThreshold)
	halfOfFleetFails := h.lostConnections() >= minAlarmThreshold && fleetMembers.distinctDevices() >= halfOfFleet
	return severalFailInARow || halfOfFleetFails
}

// locksOutBriefClients detects the lockout of devices that connect only briefly, such as sensors that send one reading. Few of them are
// connected at any time, so the number of connections hardly drops. It reports a lockout if the brief clients that now fail are at
// least as many as the clients that are connected, and at least minAlarmThreshold.
func (h *History) locksOutBriefClients(failing failingClients) bool {
	if h.isEndpoint() { // Such clients get in at another endpoint.
		return false
	}
	briefLogins := h.logins() - h.Peak() // Clients that stay connected account for at most Peak logins.
	failingBriefClients := min(briefLogins, failing.since(h.ServedAt).distinctDevices())
	return failingBriefClients >= max(h.Connected, minAlarmThreshold)
}

// enoughForLockout returns how many devices must fail, without a success in between, to show that nobody gets in.
func (h *History) enoughForLockout() int {
	// A few failures prove nothing at an endpoint. The balancer prefers an empty endpoint, and sends it every device with a wrong password.
	if h.isEndpoint() {
		return maxLockedOut
	}
	devices := h.Peak()
	if devices <= 1 { // The peak misses devices that connect only for a moment.
		devices = h.logins()
	}
	return min(max(devices, minLockedOut), maxLockedOut)
}

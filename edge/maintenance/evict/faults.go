package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// minFailures is how many clients must fail in a row to show a fault. Fewer may each have a problem of their own.
	minFailures = 5
	// minHarmfulFailures is the lower threshold for failures that may each cost a session or a connection.
	minHarmfulFailures = 3
	// trialInterval is the time until the first trial that may harm its client. In a trial, an open breaker lets one client go as a test.
	trialInterval = 30 * time.Second
)

// fault is a problem of the destination that would make all evicted clients fail. Only clients that try can show that it exists, and that
// it has gone. A [breaker] watches for one fault.
type fault int

const (
	refusedLoginsFault   fault = iota // An upstream refuses the clients that reconnect.
	missingSessionsFault              // An endpoint does not find the sessions of an eviction.
	failedMovesFault                  // Live moves within an upstream fail, and their clients stay.
)

// breakerPolicy says when a breaker opens, and how often it then allows a trial.
type breakerPolicy struct {
	threshold           int           // The number of consecutive failures that opens the breaker.
	openAfter           time.Duration // How long clients must have been failing before it opens.
	backoff, maxBackoff time.Duration // The time from a failure to the next trial. Each failed trial doubles it, up to the maximum.
	afterSuccess        time.Duration // The time to the next trial after one that did not fail, if the breaker is still open.
}

// policy returns the settings for a fault, which follow from what a failure costs. A refused login leaves a device offline and a missing
// session loses its messages, so those breakers open as soon as the threshold is reached, and allow few trials. After a failed live move
// the client is still connected, so that breaker can afford to open later and to allow a trial every second.
func (f fault) policy() breakerPolicy {
	return [...]breakerPolicy{
		refusedLoginsFault:   {threshold: minFailures, backoff: trialInterval, maxBackoff: 8 * time.Minute, afterSuccess: time.Second},
		missingSessionsFault: {threshold: minHarmfulFailures, backoff: trialInterval, maxBackoff: 8 * time.Minute, afterSuccess: time.Second},
		failedMovesFault:     {threshold: minFailures, openAfter: 5 * time.Second, backoff: time.Second, maxBackoff: time.Second},
	}[f]
}

// affects reports whether a fault would harm a client. A pause protects these clients, and only they can test it.
func (f fault) affects(c served.Conn) bool {
	info := c.Info()
	switch {
	case info.State != served.Open:
		return false
	case f == missingSessionsFault:
		return info.Persistent
	case f == failedMovesFault:
		return lastingObstacle(c) == ""
	}
	return true
}

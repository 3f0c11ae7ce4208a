package challenge

import (
	"time"

	"github.com/mqedge/mqedge/proxy/probe"
)

// The pause between two challenges without a sighting starts at firstPause, and doubles while the result stays the same.
const (
	firstPause = time.Second
	// maxRefusedPause is long, because each refusal is a failed login in EMQX's log.
	maxRefusedPause = 30 * time.Second
	// maxAcceptedPause limits how long a node stays withheld if the news that it has loaded its hooks is lost.
	maxAcceptedPause = 5 * time.Second
	// maxAttempts limits the challenges of an endpoint that stays in service without a sighting. The repetitions are for a node that is
	// still installing its hooks, and for a relay that has not heard of this edge yet.
	maxAttempts = 4
)

// schedule says when to challenge an endpoint. The zero value sends no challenge.
type schedule struct {
	triggered bool // The endpoint's node may have changed, so earlier challenges say nothing about it.
	inFlight  bool
	attempts  int // The challenges in a row with the same result, since the latest trigger.
	pause     time.Duration
	repeatAt  time.Time // It is zero if no repetition is planned.
}

func (s *schedule) trigger() { *s = schedule{triggered: true, inFlight: s.inFlight} }

func (s *schedule) isDue(now time.Time) bool {
	repeatsNow := !s.repeatAt.IsZero() && !now.Before(s.repeatAt)
	return (s.triggered || repeatsNow) && !s.inFlight
}

func (s *schedule) start() { s.triggered, s.inFlight, s.repeatAt = false, true, time.Time{} }

// stopRepeating leaves a trigger in place.
func (s *schedule) stopRepeating() { s.attempts, s.pause, s.repeatAt = 0, 0, time.Time{} }

// repeat plans the next challenge after a result without a sighting. withheld says whether that result keeps clients away.
func (s *schedule) repeat(result probe.ChallengeResult, withheld bool, now time.Time) {
	s.attempts++
	limit := maxRefusedPause
	switch {
	case result == probe.ChallengeUnanswered && withheld:
		limit = firstPause // The node is probably booting, and must be tested as soon as it admits clients.
	case result == probe.ChallengeUnanswered:
	case !withheld && s.attempts >= maxAttempts:
		return
	case result == probe.ChallengeAccepted:
		limit = maxAcceptedPause
	}
	s.pause = min(max(2*s.pause, firstPause), limit)
	s.repeatAt = now.Add(s.pause)
}

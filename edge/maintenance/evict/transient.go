package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// survivalTTL is how long transient sessions move without further trials after one has survived a takeover.
	survivalTTL = 10 * time.Second
	// endsSessionsTTL is how long no transient session moves live after a takeover has ended one. The node may have another version by then.
	endsSessionsTTL = time.Hour
	// maxTrialWait is how long transient sessions wait for the result of a trial, so that one stuck client does not hold up the others.
	maxTrialWait = 500 * time.Millisecond
)

// transientSupport tracks whether the transient sessions of a node, which are those with expiry 0, survive a takeover. EMQX 6 ends them,
// and their clients then have to reconnect after all. Only a live move shows what a node does, so one client goes first, as a trial.
type transientSupport struct {
	endsSessions bool      // The node has ended a transient session, and none has survived since.
	lastEnded    time.Time // When it last ended one. It is zero if one has survived since, or if the node may have restarted.
	lastSurvived time.Time // When one last survived. It is zero if the node has ended one since.
	trialBegan   time.Time // When the latest live move of a transient session began. It is zero once that move has finished.
}

// beginTrial notes that the live move of a transient session begins.
func (s *transientSupport) beginTrial(now time.Time) { s.trialBegan = now }

// record notes the result of a live move. The latest session that has survived or ended overrides all earlier ones.
func (s *transientSupport) record(a *attempt, now time.Time) {
	wasTrial := a.transient && a.began.Equal(s.trialBegan)
	if wasTrial {
		s.trialBegan = time.Time{}
	}
	switch moved := a.result.Outcome == served.Moved; {
	case moved && a.transient:
		s.endsSessions = false
		s.lastEnded = time.Time{}
		s.lastSurvived = now
	case !moved && a.result.Reason == served.SessionEnded:
		s.endsSessions = true
		s.lastEnded = now
		s.lastSurvived = time.Time{}
	}
}

// notePossibleRestart allows a new trial, because the node may come back with another version. endsSessions stays set, so that a dry run
// promises no live moves before one has succeeded.
func (s *transientSupport) notePossibleRestart() { s.lastEnded = time.Time{} }

// endedLately reports whether the node has ended a transient session so recently that another attempt would be wasted.
func (s *transientSupport) endedLately(now time.Time) bool {
	return now.Sub(s.lastEnded) < endsSessionsTTL
}

// awaitsTrial reports whether a transient session has to wait for the result of a trial. It need not if another has just survived. That
// must have happened during the same eviction, because the node may have been upgraded since the previous one.
func (s *transientSupport) awaitsTrial(evictionBegan, now time.Time) bool {
	survivedInEviction := !s.lastSurvived.Before(evictionBegan)
	survivedLately := now.Sub(s.lastSurvived) < survivalTTL
	if survivedInEviction && survivedLately {
		return false
	}
	return now.Sub(s.trialBegan) < maxTrialWait
}

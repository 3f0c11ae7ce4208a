package intent

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

const day = 24 * time.Hour

// runFor lets time pass while the edge prolongs its records.
func (e *edge) runFor(d time.Duration) {
	for range d / time.Hour {
		e.Now = e.Now.Add(time.Hour)
		e.Prolong()
	}
}

// restartAfter stops the edge, and starts it later from its state file.
func (e *edge) restartAfter(outage time.Duration) {
	saved := e.Store.Snapshot(e.Now, false)
	e.Store, e.Now = records.New("restarted~2"), e.Now.Add(outage)
	e.must(e.Store.Restore(saved, e.Now))
	e.reload()
	e.Prolong()
}

func TestAShareSurvivesAnOutageOfTwoToFourWeeks(t *testing.T) {
	for name, shared := range map[string]bool{"with gossip": true, "without gossip": false} {
		t.Run(name, func(t *testing.T) {
			for uptime := time.Duration(0); uptime <= 30*day; uptime += day {
				e := newEdge(t, "one")
				e.View.Shared = shared
				e.reload()
				e.setShare(20_000, false)
				e.runFor(uptime)
				e.restartAfter(14*day - time.Minute)
				e.wantShare(20_000)
				e.restartAfter(28 * day)
				e.wantShare(-1)
			}
		})
	}
}

func TestAStoredShareWithAShortLifetimeSurvivesAnOutage(t *testing.T) {
	e := newEdge(t, "one")
	_, err := e.Store.Write(records.Record{Kind: KindShare, Key: "front new", Value: []byte(`{"share":20000}`), Until: e.Now.Add(day)}, e.Now)
	e.must(err)
	e.Prolong()
	e.restartAfter(14 * day)
	e.wantShare(20_000)
}

func TestAnAbsentEdgeDoesNotBringBackAShareThatWasReset(t *testing.T) {
	for name, reset := range map[string]func(*edge){
		"by a command": func(e *edge) { e.setShare(0, false) },
		"by a stored deletion with a short lifetime": func(e *edge) {
			_, err := e.writeCommand(deletion(KindShare, "front new", false, e.Now.Add(day)))
			e.must(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for absence := day; absence <= 30*day; absence += day {
				one, absent := pair(t)
				absent.setShare(20_000, false)
				one.learn(absent)
				reset(one)
				one.runFor(absence)
				absent.restartAfter(absence)
				one.learn(absent)
				absent.learn(one)
				one.wantShare(-1)
				absent.wantShare(-1)
			}
		})
	}
}

func TestAFurtherEdgeNeverTakesUpAShareWhoseStoredMarkHasAShortLifetime(t *testing.T) {
	one, two := pair(t)
	one.setShare(20_000, false)
	one.load(otherFiles["another share"])
	two.learn(one)
	mark, _ := two.Store.Get(KindAbandonedShare, "front new", false, two.Now)
	mark.Until = two.Now.Add(25 * time.Hour)
	_, err := two.Store.Write(mark, two.Now)
	two.must(err)
	one.learn(two)
	for range 30 {
		one.runFor(day)
		one.join(nil).wantShare(-1)
	}
	if left := one.Store.CountShared(one.Now); len(left) > 0 {
		t.Errorf("shared records after 30 days = %v, want none", left)
	}
}

func TestAShareThatHasEndedOnAnEdgeStaysEndedAfterAnOutage(t *testing.T) {
	one, two := pair(t)
	one.setShare(20_000, false)
	one.runFor(5 * day)
	one.load(otherFiles["another share"])
	one.load(nil)
	two.learn(one)
	two.wantShare(20_000)
	two.runFor(10 * day) // This prolongs the share beyond the first edge's record that it has ended.
	one.learn(two)
	one.Prolong()
	one.restartAfter(20 * day)
	one.wantShare(-1)
}

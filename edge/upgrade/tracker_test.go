package upgrade

import (
	"errors"
	"testing"
	"time"
)

func TestAnUpgradeRunsInTheOldProcessFromTheSavedStateUntilItFails(t *testing.T) {
	tracker := NewTracker("1", nil)
	for _, step := range []struct {
		name    string
		do      func()
		running bool
	}{
		{"begin", func() { tracker.Begin(time.Now()) }, false},
		{"freeze", tracker.Freeze, true},
		{"fail", func() { tracker.Fail(time.Now(), errors.New("failed")) }, false},
		{"freeze again", tracker.Freeze, true},
		{"replace", tracker.Replace, true},
	} {
		if step.do(); tracker.Running() != step.running || tracker.PreviousHasClients() {
			t.Errorf("after %s: running %v, previous clients %v", step.name, tracker.Running(), tracker.PreviousHasClients())
		}
	}
	if got := tracker.Counts(); got != (Counts{OK: 1, Failed: 1}) || !tracker.Replaced() {
		t.Errorf("counts %+v, replaced %v", got, tracker.Replaced())
	}
}

func TestTheNewProcessWaitsForTheReleaseAndThenForTheLastClient(t *testing.T) {
	tracker := NewTracker("2", &Predecessor{})
	tracker.Inherit(time.Now(), "1")
	for _, step := range []struct {
		name             string
		do               func()
		running, clients bool
	}{
		{"start", func() {}, true, true},
		{"move", func() { tracker.Arrive(time.Now(), 5, time.Second, nil) }, true, true},
		{"release", tracker.NoteRelease, false, true},
		{"some left", func() { tracker.SetPreviousClients(2, 0) }, false, true},
		{"none left", func() { tracker.SetPreviousClients(0, 0) }, false, false},
	} {
		if step.do(); tracker.Running() != step.running || tracker.PreviousHasClients() != step.clients {
			t.Errorf("after %s: running %v, previous clients %v", step.name, tracker.Running(), tracker.PreviousHasClients())
		}
	}
}

func TestThePreviousProcessDoesNotChangeTheReportOfTheNextUpgrade(t *testing.T) {
	tracker := NewTracker("2", &Predecessor{})
	tracker.Begin(time.Now())
	tracker.SetPreviousClients(3, 0)
	if r := tracker.Report(); r.Draining != 0 || tracker.PreviousClients() != 3 {
		t.Errorf("report %+v, previous clients %d", r, tracker.PreviousClients())
	}
}

func TestTheProgressNeverExceedsTheTotal(t *testing.T) {
	tracker := NewTracker("1", nil)
	for moved, want := range map[int]int{90: 100, 103: 103} {
		tracker.Publish(Report{State: HandingOver, Connections: 100, Moved: moved})
		if got := tracker.Report().Connections; got != want {
			t.Errorf("%d of %d have moved, want a total of %d", moved, got, want)
		}
	}
}

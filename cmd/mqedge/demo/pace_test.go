package demo

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestADrainThatEndsNearlyAllAtOnceIsNotGradual(t *testing.T) {
	var times []time.Duration
	for i := range 48 {
		times = append(times, time.Second+time.Duration(i)*time.Second/48)
	}
	if n := newPace(append(times, 3*time.Second), time.Second, 0).quarters; n != [4]int{12, 12, 12, 13} {
		t.Errorf("quarters %v", n)
	}
	for n, want := range map[[4]int]bool{
		{12, 12, 12, 12}: true, {12, 7, 0, 29}: true, {1, 0, 0, 10}: true, {1, 1, 45, 1}: false, {47, 0, 0, 1}: false, {48, 0, 0, 0}: false,
	} {
		if p := (pace{over: time.Second, took: time.Second, quarters: n}); p.isGradual() != want {
			t.Errorf("%v: gradual is %t, want %t", p, !want, want)
		}
	}
}

func TestADrainThatEndsAllAtItsDeadlineIsNotGradual(t *testing.T) {
	if p := newPace(slices.Repeat([]time.Duration{time.Second}, 48), time.Second, 0); p.isGradual() {
		t.Errorf("%v counts as gradual", p)
	}
}

func TestAPauseOfTheHostExcusesLateDisconnectsButNotEarlyOnes(t *testing.T) {
	for at, want := range map[time.Duration]bool{time.Millisecond: false, 2 * time.Second: true} {
		p := newPace(slices.Repeat([]time.Duration{at}, 11), time.Second, 2*time.Second)
		if p.isGradual() != want {
			t.Errorf("with all disconnects after %v, gradual is %t, want %t", at, !want, want)
		}
		if !strings.Contains(p.String(), "paused the demo for 2") {
			t.Errorf("%q does not mention the pause", p)
		}
	}
}

func TestWaitingIsNoPauseOfTheHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pace{over: time.Second, stall: longestStall(func() { time.Sleep(time.Second) })}
		if p.wasStalled() {
			t.Errorf("a pause of %v was measured", p.stall)
		}
	})
}

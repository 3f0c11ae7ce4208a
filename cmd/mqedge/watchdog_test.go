package main

import (
	"testing"
	"time"
)

func TestAPauseOfTheHostMayLastAlmostAsLongAsTheWatchdogWaits(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{3 * time.Minute: 10 * time.Second, time.Second: time.Second / 2} {
		if got := watchdogInterval(timeout); got != want {
			t.Errorf("the interval for %v is %v, want %v", timeout, got, want)
		}
	}
}

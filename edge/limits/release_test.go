package limits

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func noneStarting() int { return 0 }

func TestMemoryIsReleasedAfterABurstAndAgainWhenItsConnectionsAreIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		connections := func() (accepted uint64, active int) {
			switch since := time.Since(began); {
			case since < 10*time.Second:
				return 100, 100 // too few to matter
			case since < 20*time.Second:
				return 5000, 5000
			case since < 60*time.Second:
				return 5010, 5000
			default:
				return 5010, 10 // most have left
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		var released []time.Duration
		releaseMemory(ctx, connections, noneStarting, func() { released = append(released, time.Since(began)) })
		want := []time.Duration{12 * time.Second, 22 * time.Second, 62 * time.Second, 72 * time.Second}
		if !slices.Equal(released, want) {
			t.Errorf("memory was released after %v, want %v", released, want)
		}
	})
}

func TestMemoryIsReleasedAfterABurstAlthoughClientsKeepComingAndGoing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fleet, churnPerSecond = 4000, 50
		began := time.Now()
		connections := func() (accepted uint64, active int) {
			return fleet + uint64(time.Since(began).Seconds()*churnPerSecond), fleet
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		var released []time.Duration
		releaseMemory(ctx, connections, noneStarting, func() { released = append(released, time.Since(began)) })
		if want := []time.Duration{4 * time.Second, 14 * time.Second}; !slices.Equal(released, want) {
			t.Errorf("memory was released after %v, want %v", released, want)
		}
	})
}

func TestMemoryIsReleasedOnlyWhenTheSetupsOfAStormAreDone(t *testing.T) {
	for name, c := range map[string]struct{ fleet, perSecond, silent int }{
		"at full speed":           {fleet: 20_000, perSecond: 1000},
		"with a low connect_rate": {fleet: 1000, perSecond: 50},
		"many others stay silent": {fleet: 20_000, perSecond: 1000, silent: 10_000},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				connections := func() (accepted uint64, active int) { return uint64(c.fleet + c.silent), c.fleet + c.silent }
				starting := func() int {
					done := int(time.Since(began).Seconds()) * c.perSecond
					return max(c.fleet-done, 0) + c.silent
				}
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
				defer cancel()
				var released []time.Duration
				releaseMemory(ctx, connections, starting, func() { released = append(released, time.Since(began)) })
				if want := []time.Duration{22 * time.Second, 32 * time.Second}; !slices.Equal(released, want) {
					t.Errorf("memory was released after %v, want %v", released, want)
				}
			})
		})
	}
}

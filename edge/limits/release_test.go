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

func TestMemoryIsReleasedOnlyWhenTheHandshakesOfAStormAreDone(t *testing.T) {
	const fleet, handshakesPerSecond = 20_000, 1000
	for name, silent := range map[string]int{"all clients finish": 0, "many others stay silent": 10_000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				connections := func() (accepted uint64, active int) { return uint64(fleet + silent), fleet + silent }
				starting := func() int {
					done := int(time.Since(began).Seconds() * handshakesPerSecond)
					return max(fleet-done, 0) + silent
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

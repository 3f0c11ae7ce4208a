package beat_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

func TestWaitsThatBeginApartEndTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := beat.After(2 * time.Second)
		time.Sleep(1300 * time.Millisecond)
		second := beat.After(time.Second)
		if a, b := <-first, <-second; !a.Equal(b) {
			t.Errorf("they ended at %v and %v", a, b)
		}
		time.Sleep(time.Second - time.Millisecond)
		if d := beat.Until(time.Second); d != time.Second+time.Millisecond {
			t.Errorf("a caller that was woken a millisecond early waits for %v", d)
		}
	})
}

func TestAPacerIsQuickOnlyWhileTicksAreRequested(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := beat.NewPacer(100*time.Millisecond), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 7*time.Second)
		defer cancel()
		var ticks []int64
		var running sync.WaitGroup
		running.Go(func() { p.Run(ctx, func() { ticks = append(ticks, time.Since(began).Milliseconds()) }) })
		time.Sleep(3 * time.Second)
		for range 6 { // Frequent calls must neither add ticks nor postpone them.
			p.RequestTick()
			time.Sleep(30 * time.Millisecond)
		}
		running.Wait()
		if want := []int64{2000, 3100, 3200, 3300, 4000, 6000}; !slices.Equal(ticks, want) {
			t.Errorf("ticks at %v ms, want %v", ticks, want)
		}
	})
}

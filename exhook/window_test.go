package exhook

import (
	"testing"
	"time"
)

// The provider's speed is measured again every ten seconds. An error says nothing about it, before that time or at it.
func TestAnErrorThatComesFastDoesNotHoldUpNotifications(t *testing.T) {
	const usual = 400 * time.Millisecond
	for _, after := range []time.Duration{windowMeasure / 2, windowMeasure + time.Second} {
		w, now := newWindow(), time.Now()
		end := func(took time.Duration, v result) {
			w.inFlight = w.size // more are always waiting
			w.end(now, took, v)
		}
		end(usual, result{ok: true})
		now = now.Add(after)
		end(time.Millisecond, result{fromProvider: true})
		for range 100 {
			end(usual, result{ok: true})
		}
		if w.size < 100 {
			t.Errorf("with an error after %v, 100 usual responses leave a window of %d", after, w.size)
		}
	}
}

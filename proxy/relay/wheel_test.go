package relay

import (
	"math/rand/v2"
	"testing"
)

type alarm struct {
	onWheel   timer[*alarm]
	due, rang int64
}

func (a *alarm) timer() *timer[*alarm] { return &a.onWheel }

func (a *alarm) check(now int64) int64 {
	if now < a.due {
		return a.due
	}
	a.rang = now
	return 0
}

func TestAWheelThatFallsBehindOrPausesMissesNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var w wheel[*alarm]
	var alarms []*alarm
	var now int64
	for range 300 {
		for range 10 {
			a := &alarm{due: now + 1 + random.Int64N(3*wheelSlots)}
			alarms = append(alarms, a)
			w.schedule(a, a.due)
		}
		now += random.Int64N(1 << random.IntN(13))
		if w.advanceSome(now, random.IntN(60)) {
			continue
		}
		now++ // A pause leaves out the slot of this tick.
		w.advance(now)
		for _, a := range alarms {
			if a.due <= now != (a.rang >= a.due) {
				t.Fatalf("at tick %d, the alarm for %d rang at %d", now, a.due, a.rang)
			}
		}
	}
}

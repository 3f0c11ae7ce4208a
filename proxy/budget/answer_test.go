package budget

import (
	"testing"
	"testing/synctest"
	"time"
)

type countingWaiter struct{ woken int }

func (w *countingWaiter) Wake() { w.woken++ }

func TestALastingShortageAdmitsAFewConnectionsForHealthChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, w := New(), new(countingWaiter)
		measure := func(files int64) {
			b.Update(func() Measurement {
				return Measurement{Limit: Amount{Unlimited, 128}, Free: Amount{Unlimited, files}}
			})
		}
		measure(0)
		if b.Admit(SomeChecks, w) != Wait {
			t.Fatal("a short burst does not make clients wait")
		}
		time.Sleep(minShortage)
		if measure(0); w.woken != 1 || b.Admit(NoHooks, new(countingWaiter)) != Wait {
			t.Fatalf("woken %d times, or a listener without checks may accept", w.woken)
		}
		n := 0
		for ; n < 100 && b.Admit(SomeChecks, w) == OnlyToAnswer; n++ {
			b.Answering()
		}
		if b.Answered(); n != minRefusalSlots || w.woken != 2 {
			t.Fatalf("%d were admitted, and the waiter was woken %d times", n, w.woken)
		}
		if measure(-2); b.Admit(SomeChecks, w) != Wait {
			t.Error("connections that are only answered prolong the shortage")
		}
	})
}

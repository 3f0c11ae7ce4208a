package budget

import "testing"

type idleWaiter struct{}

func (idleWaiter) Wake() {}

func TestAChangeFitsWhenClientsHaveFilledTheBudget(t *testing.T) {
	const limit = 512 << 20
	for name, c := range map[string]struct{ configuration, file, fits, tooLarge int64 }{
		"a large file":           {0, 60 << 20, 60 << 20, 100 << 20},
		"a file that is empty":   {0, 1, 30 << 20, 40 << 20},
		"a large configuration":  {60 << 20, 0, 60 << 20, 100 << 20},
		"a file that cannot fit": {0, limit, limit / 4, limit / 3},
	} {
		b := New()
		b.KeepForChanges(c.configuration, c.file)
		b.Update(func() Measurement {
			return Measurement{Limit: Amount{limit, Unlimited}, Free: Amount{limit, Unlimited}}
		})
		for b.Admit(NoHooks, idleWaiter{}) == Admitted {
			b.Accepted(NoHooks)
		}
		if !b.Full() || b.TakeForChange(c.tooLarge) || !b.TakeForChange(c.fits) || b.TakeForChange(c.fits) {
			t.Errorf("%s: %d bytes are free", name, b.free(Connection).Memory)
		}
	}
}

func TestAChangeLeavesTheReserveForHooksAndHooksDoNotWaitForIt(t *testing.T) {
	limit := Amount{512 << 20, Unlimited}
	b := New()
	defer b.ReserveForHooks()()
	b.KeepForChanges(0, 100<<20)
	b.Update(func() Measurement { return Measurement{Limit: limit, Free: Amount{reserveOf(limit).Memory, Unlimited}} })
	if b.TakeForChange(20 << 20) {
		t.Error("a change has taken the reserve")
	}
	for _, c := range []Clients{Calls, SomeHooks, OnlyHooks} {
		if b.Admit(c, idleWaiter{}) == Wait {
			t.Errorf("clients of kind %d wait", c)
		}
	}
}

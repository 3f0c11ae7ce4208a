package relay

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

func TestAnIdleLoopSleepsUntilSomethingIsDue(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		idle  time.Duration
		group *GroupOptions
		want  time.Duration
	}{
		"only the sweep":        {time.Minute, nil, beat.IdleInterval},
		"an idle timeout":       {time.Second, nil, time.Second + tick},
		"a group without ticks": {0, &GroupOptions{}, beat.IdleInterval},
		"a group with ticks":    {0, &GroupOptions{Tick: func() {}}, tick},
	} {
		onMachine(t, 1, func(t *testing.T, m *rigged) {
			m.idle = c.idle
			if m.adopt(0); c.group != nil {
				m.Relay.NewGroup(*c.group)
			}
			m.Pass(time.Millisecond)
			if got := time.Until(m.Relay.loops[0].wakeTime()); got != c.want {
				t.Errorf("%s: it sleeps for %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestTheSweepMakesUpForTicksThatWereLeftOut(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *rigged) {
		m.trickle(1000)
		l := m.Relay.loops[0]
		l.now = l.lastTick + int64(sweepTicks)/2
		if l.beginTick(); l.sweepLeft < 500 || l.sweepLeft > 600 {
			t.Errorf("after half of the time it checks %d of 1000 pairs", l.sweepLeft)
		}
	})
}

func TestHandshakesDoNotSpreadThePairsOfASmallEdge(t *testing.T) {
	t.Parallel()
	onMachine(t, 2, func(t *testing.T, m *rigged) {
		m.trickle(400)
		m.Pass(tick)
		m.Relay.loops[0].busy, m.Relay.loops[0].setupTime = tick, tick*9/10
		m.Pass(2 * tick)
		m.expectSpread(400, 0)
	})
}

func TestCoroutinesGiveWayToPairs(t *testing.T) {
	t.Parallel()
	for relayed, want := range map[time.Duration]int{0: 1, 2 * time.Millisecond: 4, time.Second: 7} {
		onMachine(t, 1, func(t *testing.T, m *rigged) {
			l, resumed := m.Relay.loops[0], 0
			for range 20 {
				(&coroutine{loop: l, next: func() (struct{}, bool) {
					resumed++
					time.Sleep(300 * time.Microsecond)
					return struct{}{}, true
				}}).makeRunnable()
			}
			l.wokeAt = time.Now().Add(-relayed)
			if l.runCoroutines(); resumed != want || len(l.runnable) != 20-want {
				t.Errorf("after %v for pairs, %d handshakes ran and %d wait; want %d to run", relayed, resumed, len(l.runnable), want)
			}
		})
	}
}

func TestTheTimeoutsOfActiveClientsDoNotWakeALoopBetweenBeats(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *rigged) {
		m.idle = 15 * time.Second
		for range idleWakeTicks {
			m.adopt(0)
			m.Pass(tick)
		}
		for i := range 600 {
			if i%100 == 0 {
				m.Broadcast([]byte("ping"))
			}
			m.Pass(tick)
			if due := m.Relay.loops[0].nextDue(); due%idleWakeTicks != 0 {
				t.Fatalf("the loop wakes at tick %d", due)
			}
		}
	})
}

func TestAnEmptyLoopSleepsForGoodOnlyAfterItHasSettled(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(*loop){
		"load":     func(l *loop) { l.load.Store(fullLoad) },
		"a charge": func(l *loop) { l.backlogMemory.Add(1); l.backlogMemory.Add(-1) },
	} {
		onMachine(t, 1, func(t *testing.T, m *rigged) {
			l := m.Relay.loops[0]
			l.setups.Store(0) // It has no acceptor.
			leave(l)
			if l.wakeTime().IsZero() {
				t.Errorf("the loop leaves %s behind", name)
			}
			m.Pass(tick)
			if !l.wakeTime().IsZero() {
				t.Errorf("the loop keeps waking after it had %s", name)
			}
		})
	}
}

func TestAnIdleCoroutineIsKeptForABeatWithoutWakingItsLoop(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	defer r.Close()
	l := r.loops[0]
	pass := func(ticks int64) {
		for range ticks {
			l.now++
			l.beginTick()
		}
	}
	setUp := func() (used *coroutine) {
		c := &Conn{socket: socket{fd: -1, slot: -1, loop: l}}
		r.active.Add(1)
		l.setups.Add(1)
		l.startCoroutine(c, func() { used = c.socket.coroutine })
		l.runCoroutines()
		return used
	}
	first := setUp()
	for range 4 {
		pass(idleWakeTicks / 2)
		if setUp() != first {
			t.Errorf("the setup at tick %d needed a new coroutine", l.now)
		}
		if due := l.nextDue(); due%idleWakeTicks != 0 {
			t.Errorf("the loop wakes at tick %d, which is no beat", due)
		}
	}
	pass(idleWakeTicks)
	if len(l.idleCoroutines) > 0 {
		t.Errorf("%d coroutines are left after a beat without setups", len(l.idleCoroutines))
	}
}

package relay

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/mqedge/mqedge/internal/test/must"
)

// onMachine runs a test on a deterministic machine.
func onMachine(t *testing.T, loops int, test func(*testing.T, *rigged)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, &rigged{Machine: NewMachine(t, loops, func() time.Duration { return 0 }), t: t})
	})
}

// rigged is a machine with plain pairs.
type rigged struct {
	*Machine
	t        *testing.T
	idle     time.Duration
	pairs    []Pair
	counters Counters
}

func (m *rigged) adopt(loop int) {
	fds := m.Open()
	p, err := m.Relay.Adopt(Saved{Loop: loop, Idle: m.idle}, fds[client], fds[upstream], Options{Counters: &m.counters}, func(Result) {})
	must.Succeed(m.t, err)
	m.pairs = append(m.pairs, p)
}

// trickle connects clients so slowly that they cause no load.
func (m *rigged) trickle(n int) {
	for range n / 4 {
		m.Connect(4, m.adopt)
		m.Pass(5 * time.Millisecond)
	}
}

func (m *rigged) spread() (pairs []int) {
	for _, l := range m.Relay.LoopStats() {
		pairs = append(pairs, l.Pairs)
	}
	return pairs
}

func (m *rigged) expectSpread(want ...int) {
	m.t.Helper()
	if got := m.spread(); !slices.Equal(got, want) {
		m.t.Errorf("the loops have %v pairs, want %v", got, want)
	}
}

func TestIdleConnectionsFillOneLoopAfterTheOtherAndThenAllEvenly(t *testing.T) {
	t.Parallel()
	onMachine(t, 3, func(t *testing.T, m *rigged) {
		m.trickle(2000)
		m.expectSpread(2000, 0, 0)
		m.trickle(1000)
		m.expectSpread(pairsBeforeSpreading, 3000-pairsBeforeSpreading, 0)
		m.trickle(6000)
		if s := m.spread(); slices.Max(s)-slices.Min(s) > 4 {
			t.Errorf("the loops have %v pairs", s)
		}
	})
}

func TestASmallEdgeKeepsOneLoopEvenIfItsClientsComeAtOnce(t *testing.T) {
	t.Parallel()
	onMachine(t, 4, func(t *testing.T, m *rigged) {
		m.Connect(500, m.adopt)
		m.Pass(time.Second)
		m.expectSpread(500, 0, 0, 0)
	})
}

func TestAReconnectStormSpreadsAtOnce(t *testing.T) {
	t.Parallel()
	onMachine(t, 32, func(t *testing.T, m *rigged) {
		m.Connect(9000, m.adopt)
		m.Finish()
		if s := m.spread(); slices.Min(s) < 9000/32/2 {
			t.Errorf("the loops have %v pairs", s)
		}
	})
}

func TestAdoptedPairsKeepTheirLoopUpToTheBound(t *testing.T) {
	t.Parallel()
	onMachine(t, 4, func(t *testing.T, m *rigged) {
		for range 100 {
			m.adopt(3)
		}
		for range 5000 {
			m.adopt(0)
		}
		m.expectSpread(pairsBeforeSpreading, pairsBeforeSpreading, 5000-2*pairsBeforeSpreading, 100)
	})
}

func TestALoopShedsWhatExceedsTheBoundWhenOthersHaveLostTheirPairs(t *testing.T) {
	t.Parallel()
	onMachine(t, 2, func(t *testing.T, m *rigged) {
		for i := range 12_000 {
			m.adopt(i % 2)
		}
		for i := 1; i < len(m.pairs); i += 2 {
			m.pairs[i].Close("test")
		}
		m.Pass(2 * time.Second)
		m.expectSpread(3750, 2250)
		m.Broadcast([]byte("all"))
		if m.Finish(); m.Delivered != 6000 {
			t.Errorf("%d of 6000 clients got a broadcast", m.Delivered)
		}
	})
}

func TestMetricsShowTheConnectionsAndTheWorkOfEachLoop(t *testing.T) {
	t.Parallel()
	onMachine(t, 2, func(t *testing.T, m *rigged) {
		m.adopt(1)
		m.Relay.loops[0].busy = 50 * time.Millisecond
		m.Pass(tick)
		must.Succeed(t, testutil.CollectAndCompare(NewCollector(m.Relay), strings.NewReader(`
# HELP mqedge_relay_connections MQTT and TCP client connections that an event loop relays.
# TYPE mqedge_relay_connections gauge
mqedge_relay_connections{loop="0"} 0
mqedge_relay_connections{loop="1"} 1
`), "mqedge_relay_connections"))
		if busy := m.Relay.LoopStats()[0].Busy; busy != 50*time.Millisecond {
			t.Errorf("the first loop has worked for %v", busy)
		}
	})
}

func TestClosingAllPairsTakesManyShortTurns(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *rigged) {
		m.trickle(4000)
		for _, p := range m.pairs {
			p.Close("test")
		}
		m.Finish()
		if m.expectSpread(0); slices.Max(m.Turns) > 15*time.Millisecond {
			t.Errorf("a turn took %v", slices.Max(m.Turns))
		}
	})
}

func TestAPairThatGetsBytesWhileItWaitsForItsTimeoutLivesOn(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *rigged) {
		m.idle = time.Second
		for range 4 * maxItemsPerTurn {
			m.adopt(0)
		}
		for len(m.Relay.loops[0].overdue) == 0 {
			m.step(time.Hour)
		}
		m.Broadcast([]byte("late"))
		m.Finish()
		if m.Delivered == 0 || m.Relay.Live() != m.Delivered {
			t.Errorf("%d pairs got bytes, and %d are alive", m.Delivered, m.Relay.Live())
		}
		m.Pass(2 * time.Second)
		m.expectSpread(0)
	})
}

func TestTheSweepAsksTheKernelOnceAfterASend(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *rigged) {
		m.trickle(100)
		m.Pass(time.Minute)
		m.Broadcast([]byte("all"))
		m.Pass(time.Minute)
		if m.infos != 2*100 {
			t.Errorf("%d calls for 100 pairs that were set up and got one message", m.infos)
		}
	})
}

func TestLoopsShareNoCacheLineOfACounter(t *testing.T) {
	t.Parallel()
	onMachine(t, 2, func(t *testing.T, m *rigged) {
		m.adopt(0)
		m.adopt(1)
		m.Finish()
		m.Broadcast([]byte("all"))
		m.Finish()
		c := &m.counters.ToClient
		if c.Load() != 6 || c.shards[counterShard(0)].n.Load() != 3 || unsafe.Sizeof(c.shards[0]) < cacheLine {
			t.Errorf("of %d bytes, the part of the first loop has %d", c.Load(), c.shards[counterShard(0)].n.Load())
		}
	})
}

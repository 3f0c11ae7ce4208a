package relay

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// smallMessages follows a stream of which no part can be spliced.
type smallMessages struct{ anywhere }

func (smallMessages) ServerSkippable() int { return 0 }

// flood makes the endpoints of pairs send faster than a core can relay.
func (m *rigged) flood(pairs []Pair) {
	for _, p := range pairs {
		fd := int(p.(*loopPair).sides[upstream].fd)
		p.(*loopPair).follow = smallMessages{}
		m.socket(fd).flooded = true
		m.notify(fd)
	}
}

// chatter lets a tick pass in which n of the pairs get a small message.
func (m *rigged) chatter(random *rand.Rand, n int) {
	m.payload = []byte("small")
	for range n {
		fd := int(m.pairs[random.IntN(len(m.pairs))].(*loopPair).sides[upstream].fd)
		m.socket(fd).readable = true
		m.notify(fd)
		m.Pass(tick / time.Duration(n))
	}
}

func loopsOf(pairs []Pair) (indexes []int) {
	for _, p := range pairs {
		indexes = append(indexes, p.(*loopPair).owner().index)
	}
	return indexes
}

func countLoops(pairs []Pair) int {
	return len(slices.Compact(slices.Sorted(slices.Values(loopsOf(pairs)))))
}

func TestLongSimulatedBusyClientsGetALoopEachAndThenStayThere(t *testing.T) {
	t.Parallel()
	for seed := range uint64(sized(12, 150)) {
		random := rand.New(rand.NewPCG(seed, 1))
		loops, consumers := 2<<random.IntN(5), 1+random.IntN(12)
		devices := []int{12, 1000, 3000, 12_000}[random.IntN(4)]
		onMachine(t, loops, func(t *testing.T, m *rigged) {
			m.trickle(devices)
			busy := m.pairs[random.IntN(devices-consumers+1):][:consumers]
			m.flood(busy)
			for range 20 {
				m.chatter(random, 50)
			}
			settled := loopsOf(busy)
			if want := min(consumers, loops); countLoops(busy) != want {
				t.Fatalf("seed %d: beside %d devices, the busy clients are in the loops %v, want %d different ones", seed, devices, settled, want)
			}
			for range 20 {
				m.chatter(random, 50)
				if now := loopsOf(busy); !slices.Equal(now, settled) {
					t.Fatalf("seed %d: the busy clients have wandered from the loops %v to %v", seed, settled, now)
				}
			}
		})
	}
}

func TestAClientThatFillsACoreStaysWhileItsActiveNeighboursLeave(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		onMachine(t, 16, func(t *testing.T, m *rigged) {
			random := rand.New(rand.NewPCG(seed, 2))
			m.trickle(40)
			busy := m.pairs[random.IntN(40):][:1]
			m.flood(busy)
			for range 20 {
				m.chatter(random, 100)
				if at := loopsOf(busy)[0]; at != 0 {
					t.Fatalf("seed %d: the client has moved to loop %d", seed, at)
				}
			}
			if pairs := m.spread(); pairs[0] != 1 {
				t.Errorf("seed %d: the loops have %v pairs, want only the busy one in the first", seed, pairs)
			}
		})
	}
}

func TestALoopThatIsFullOfIdlePairsStillTakesWork(t *testing.T) {
	t.Parallel()
	onMachine(t, 2, func(t *testing.T, m *rigged) {
		m.trickle(pairsBeforeSpreading + 4)
		busy := m.pairs[pairsBeforeSpreading:]
		m.flood(busy)
		m.Pass(time.Second)
		m.expectSpread(pairsBeforeSpreading+2, 2)
	})
}

func TestAFullLoopSharesEvenWorkAndGetsItBackWhenAllIsCalm(t *testing.T) {
	t.Parallel()
	onMachine(t, 3, func(t *testing.T, m *rigged) {
		random := rand.New(rand.NewPCG(1, 3))
		m.trickle(400)
		for range 3 * minCalmTicks {
			m.chatter(random, 7000) // This is about as much as one core can do.
		}
		if pairs := m.spread(); min(pairs[0], pairs[1]) < 180 || pairs[2] > 0 {
			t.Errorf("the loops have %v pairs, want about half of them in each of the first two", pairs)
		}
		m.Pass(2 * time.Second)
		m.expectSpread(400, 0, 0)
	})
}

func TestOnlyBusierStreamsDisplaceTheBusiestPair(t *testing.T) {
	t.Parallel()
	for streams, want := range map[int]int{0: 0, 1000: 0, 9000: 1} {
		sample := workSample{pairs: map[*loopPair]int{new(loopPair): 5000}, streams: streams}
		if got := len(sample.pairsToShed(0)); got != want {
			t.Errorf("beside streams with the work %d, %d pairs leave, want %d", streams, got, want)
		}
	}
}

package relay

import (
	"testing"

	"github.com/mqedge/mqedge/proxy/budget"
)

func (m *rigged) bufferSize() (sum int) {
	for _, l := range m.Relay.loops {
		sum += cap(l.in) + cap(l.plain) + cap(l.staged)
	}
	return sum
}

func TestLoopsHaveOnlyTheBuffersThatTheirTrafficNeeds(t *testing.T) {
	t.Parallel()
	const loops = 96
	onMachine(t, loops, func(t *testing.T, m *rigged) {
		if size := m.bufferSize(); size != 0 {
			t.Errorf("unused loops have %d bytes of buffers", size)
		}
		for i := range loops {
			m.adopt(i)
		}
		m.Finish()
		m.Broadcast([]byte("small"))
		m.Finish()
		if size := m.bufferSize(); m.Delivered != loops || size > loops*minRead {
			t.Errorf("after %d small messages, the loops have %d bytes of buffers", m.Delivered, size)
		}
	})
}

func TestBulkTransfersReadLessAtOnceOnlyIfManyLoopsShareLittleMemory(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		memory      int64
		loops, want int
	}{
		{budget.Unlimited, 96, maxRead},
		{1 << 30, 96, maxRead},
		{64 << 20, 2, maxRead},
		{64 << 20, 32, 64 << 10},
		{64 << 20, 96, minRead},
		{16 << 20, 96, minRead},
	} {
		onMachine(t, c.loops, func(t *testing.T, m *rigged) {
			limit := budget.Amount{Memory: c.memory, Files: budget.Unlimited}
			m.Relay.budget.Update(func() budget.Measurement { return budget.Measurement{Limit: limit, Free: limit} })
			m.adopt(0)
			m.Pass(tick)
			for range maxGrade + 1 {
				m.Broadcast(make([]byte, maxRead))
				m.Finish()
			}
			if got := m.bufferSize(); got != c.want {
				t.Errorf("%d loops with %d MiB read %d bytes at once, want %d", c.loops, c.memory>>20, got, c.want)
			}
		})
	}
}

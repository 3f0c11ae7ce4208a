package relay

import "testing"

func (m *rigged) bufferSize() (sum int) {
	for _, l := range m.Relay.loops {
		sum += cap(l.readBuffer) + cap(l.plain) + cap(l.encrypted)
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

func TestABulkTransferGrowsOnlyTheBufferOfItsLoop(t *testing.T) {
	t.Parallel()
	onMachine(t, 16, func(t *testing.T, m *rigged) {
		m.adopt(0)
		m.flood(m.pairs)
		m.Pass(tick)
		if got := m.bufferSize(); got != maxRead {
			t.Errorf("the loops have %d bytes of buffers, want %d", got, maxRead)
		}
	})
}

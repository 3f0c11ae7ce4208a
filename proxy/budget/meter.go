package budget

const (
	// meterStep is how many bytes a meter charges in advance. The unused advance is at most 2*meterStep.
	meterStep = 32 << 10
	// writtenStep is how many bytes [Meter.Pass] collects before it reports them to the budget.
	writtenStep = 256 << 10
)

// Meter is an event loop's local account with the [Budget], for the memory of one [Use]. It charges the budget in advance and in large
// steps, so that most charges are an addition without a lock. It must not be used concurrently.
type Meter struct {
	budget  *Budget
	use     Use
	used    int64 // bytes in use
	charged int64 // bytes charged to the budget; at least used
	written int64 // bytes given to Pass and not yet reported to the budget
	scarce  bool
}

// Meter returns a meter for u. Its owner calls [Meter.Settle] regularly.
func (b *Budget) Meter(u Use) Meter { return Meter{budget: b, use: u} }

// Take charges n bytes if they fit, and reports whether they do.
func (m *Meter) Take(n int) bool {
	if missing := m.used + int64(n) - m.charged; missing > 0 {
		step := max(missing, meterStep)
		if m.scarce = !m.budget.Take(m.use, Amount{Memory: step}); m.scarce {
			return false
		}
		m.charged += step
	}
	m.used += int64(n)
	return true
}

// Add charges n bytes whether they fit or not, or releases them if n is negative.
func (m *Meter) Add(n int) {
	m.used += int64(n)
	switch {
	case m.used <= m.charged && m.charged-m.used <= 2*meterStep: // The advance is still within bounds.
	case m.scarce: // Memory is short, so keep no advance that Take could hand out.
		m.update(m.used)
	default:
		m.update(m.used + meterStep)
	}
}

// Pass reports that n bytes were written to sockets. They may still occupy kernel buffers, so the budget may have to measure memory again.
func (m *Meter) Pass(n int) {
	if m.written += int64(n); m.written >= writtenStep {
		m.update(m.charged)
	}
}

// Scarce reports whether the budget had no memory left for the meter's [Use] when the meter last asked.
func (m *Meter) Scarce() bool { return m.scarce }

// CountRefusal calls [Budget.CountRefusal] for the meter's use.
func (m *Meter) CountRefusal() { m.budget.CountRefusal(m.use) }

// Settle gives the advance back to the budget, and brings Scarce up to date.
func (m *Meter) Settle() { m.update(m.used) }

// Settled reports whether nothing is charged in advance.
func (m *Meter) Settled() bool { return m.charged == m.used }

// update sets the meter's charge to the budget, reports the written bytes, and refreshes scarce.
func (m *Meter) update(charged int64) {
	b := m.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(m.use, Amount{Memory: charged - m.charged})
	if m.written > 0 && b.measured.Limit.Memory < Unlimited {
		b.written += m.written
		b.requestMeasurementIfStale()
	}
	m.charged, m.written, m.scarce = charged, 0, b.scarce(m.use)
}

package budget

const (
	// meterStep is how much a meter charges ahead, and half of what it may keep unused.
	meterStep = 32 << 10
	// passedStep is how many bytes pass before a meter tells the budget.
	passedStep = 256 << 10
)

// Meter charges the memory of one use in steps, so that most charges are an addition without a lock. It must not be used concurrently.
type Meter struct {
	budget  *Budget
	use     Use
	used    int64
	charged int64 // to the budget; at least used
	passed  int64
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
	case m.used <= m.charged && m.charged-m.used <= 2*meterStep:
	case m.scarce: // Take would hand out what is charged ahead
		m.update(m.used)
	default:
		m.update(m.used + meterStep)
	}
}

// Pass reports that n bytes were given to sockets. The kernel may have to keep them, which only a measurement can tell.
func (m *Meter) Pass(n int) {
	if m.passed += int64(n); m.passed >= passedStep {
		m.update(m.charged)
	}
}

// Scarce reports whether the use had used up its share when the meter last asked the budget.
func (m *Meter) Scarce() bool { return m.scarce }

// CountRefusal calls [Budget.CountRefusal] for the meter's use.
func (m *Meter) CountRefusal() { m.budget.CountRefusal(m.use) }

// Settle returns what was charged ahead, and brings Scarce up to date.
func (m *Meter) Settle() { m.update(m.used) }

// Settled reports whether nothing is charged ahead.
func (m *Meter) Settled() bool { return m.charged == m.used }

func (m *Meter) update(charged int64) {
	b := m.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(m.use, Amount{Memory: charged - m.charged})
	if m.passed > 0 && b.measured.Limit.Memory < Unlimited {
		b.passed += m.passed
		b.wantIfStale()
	}
	m.charged, m.passed, m.scarce = charged, 0, b.scarce(m.use)
}

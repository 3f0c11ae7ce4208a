package limits

import (
	"math"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestASuccessorFitsIfThereIsMemoryForBothProcesses(t *testing.T) {
	const mib = 1 << 20
	next := successor{baseline: 24 * mib, overlap: 8 * mib}
	for _, test := range []struct {
		limit, used uint64
		fits        bool
	}{
		{100 * mib, 58 * mib, true}, {100 * mib, 59 * mib, false}, {96 * mib, 67 * mib, false}, {30 * mib, 0, false},
	} {
		err := next.fits(memory{source: "memory.max", limit: test.limit, used: test.used}, maxUsePercent)
		if (err == nil) != test.fits {
			t.Errorf("%d of %d MiB in use: %v", test.used/mib, test.limit/mib, err)
		}
	}
	err := next.fits(memory{source: "memory.max", limit: 96 * mib, used: 67 * mib}, maxUsePercent)
	for _, words := range []string{"67.0 MiB of 96.0 MiB (memory.max)", "24.0 MiB", "8.0 MiB", "at least 110.0 MiB", "restart"} {
		if !strings.Contains(err.Error(), words) {
			t.Errorf("no %q in %q", words, err)
		}
	}
}

func TestBothProcessesTogetherStayBelowGOMEMLIMIT(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	l := New(Options{})
	if err := l.FitsSuccessor(); err != nil || !l.inHandover() {
		t.Errorf("without a limit: %v, shared %v", err, l.inHandover())
	}
	used, _ := goMemory()
	debug.SetMemoryLimit(int64(used + minOverlap/2))
	if err := l.FitsSuccessor(); err == nil || !strings.Contains(err.Error(), "GOMEMLIMIT") {
		t.Errorf("got %v", err)
	}
	if err := New(Options{SetMemoryLimit: true}).FitsSuccessor(); err != nil {
		t.Errorf("with a limit that is not the operator's: %v", err)
	}
}

func TestLimitsThatAnotherProcessSharesAreCheckedOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine()
		m.use(500, 0)
		if next := m.check(); next != checkInterval {
			t.Errorf("alone: after %v", next)
		}
		m.other = true
		if next := m.check(); next != handoverCheckInterval {
			t.Errorf("with another process: after %v", next)
		}
		l := New(Options{})
		if l.inHandover() {
			t.Error("shared from the start")
		}
		l.expectHandover()
		shared := l.inHandover()
		time.Sleep(handoverTime)
		if !shared || l.inHandover() {
			t.Errorf("%v at first, %v afterwards", shared, l.inHandover())
		}
	})
}

func TestTheMemoryOfThisProcessAndOfItsHostIsKnown(t *testing.T) {
	used, host := residentMemory(), hostMemory()
	if used < 1<<20 || host.used < used/2 || host.limit < host.used {
		t.Errorf("this process uses %d, all %d of %d", used, host.used, host.limit)
	}
}

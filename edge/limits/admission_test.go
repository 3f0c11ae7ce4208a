package limits

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
)

const setupCost = budget.ConnectionMemory

// machine is what an admission reads and controls.
type machine struct {
	*admission
	memory   []memory
	files    files
	garbage  uint64        // of the first limit: for how many connections a collection frees memory
	takes    time.Duration // a collection
	collects int
	allowed  int
	other    bool // another process has the same limits
	log      bytes.Buffer
}

// check also finds out how many connections the budget has room for.
func (m *machine) check() time.Duration {
	next := m.admission.check()
	m.allowed = m.capacity()
	return next
}

func (m *machine) capacity() int {
	left := m.latest.Load().left
	return int(max(min(left.Memory/setupCost, left.Files/2), 0))
}

func newMachine() *machine {
	m := &machine{files: files{limit: 1 << 20, open: 20}}
	m.admission = &admission{
		readMemory: func() []memory { return m.memory },
		collect: func() {
			m.collects++
			time.Sleep(m.takes)
			all := slices.Clone(m.memory)
			all[0].used -= m.garbage * setupCost
			all[0].garbage = 0
			m.memory, m.garbage = all, 0
		},
		readFiles:   func() files { return m.files },
		budget:      budget.New(),
		connections: func() int { return 48210 },
		log:         slog.New(slog.NewTextHandler(&m.log, nil)),
		latest:      new(atomic.Pointer[state]),
		inHandover:  func() bool { return m.other },
	}
	return m
}

// use sets what is used of a limit of 1000, all in connections.
func (m *machine) use(used, garbage uint64) {
	m.memory = []memory{{source: "GOMEMLIMIT", limit: 1000 * setupCost, used: used * setupCost, garbage: garbage * setupCost}}
}

func TestAsManyConnectionsAreAllowedAsThereIsMemoryFor(t *testing.T) {
	for _, test := range []struct {
		used, garbage uint64
		starting      int
		want          int
	}{
		{0, 0, 0, 900}, {500, 0, 0, 400}, {899, 0, 0, 1}, {900, 0, 0, 0}, {2000, 0, 0, 0},
		{500, 0, 300, 100}, {500, 0, 400, 0}, {500, 0, 5000, 0}, // handshakes in progress may still use their maximum
		{950, 250, 0, 200}, // garbage does not count
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMachine()
			m.budget.AddStarting(test.starting)
			m.use(test.used, test.garbage)
			if m.check(); m.allowed != test.want {
				t.Errorf("%+v: %d are allowed", test, m.allowed)
			}
		})
	}
}

func TestAShortageIsReportedWhenNothingWasAcceptedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine()
		for _, step := range []struct {
			used  uint64
			short bool
		}{
			{900, false}, {899, false}, {900, false}, {950, false}, {899, false}, // a burst: memory is full for a moment
			{950, false}, {950, false}, {950, true}, {899, true}, {851, true}, {850, false}, {899, false}, {100, false},
		} {
			m.use(step.used, 0)
			m.check()
			if got := m.latest.Load(); got.memoryShort != step.short || (got.reason() != "") != step.short {
				t.Errorf("%d used: short %v, %q", step.used, got.memoryShort, got.reason())
			}
			time.Sleep(shortAfter / 2)
		}
		log := m.log.String()
		for _, words := range []string{"level=WARN", "connections=48210", "of=GOMEMLIMIT", "remedy=", "level=INFO", "after=3s"} {
			if !strings.Contains(log, words) {
				t.Errorf("no %s in the log:\n%s", words, log)
			}
		}
		if n := strings.Count(log, "\n"); n != 2 {
			t.Errorf("%d lines:\n%s", n, log)
		}
	})
}

func TestFilesAreReservedForOtherUses(t *testing.T) {
	for _, test := range []struct {
		files
		starting, want int
	}{
		{files{limit: 1024, open: 20}, 0, 470}, {files{limit: 1024, open: 960}, 0, 0}, {files{limit: 1024, open: 1000}, 0, 0},
		{files{limit: 1024, open: 520}, 440, 0}, // each still opens a file to its endpoint
		{files{limit: 64, open: 20}, 0, 10}, {files{limit: 1 << 20, open: 1<<20 - 256}, 0, 0},
	} {
		m := newMachine()
		m.files = test.files
		m.budget.AddStarting(test.starting)
		if m.check(); m.allowed != test.want {
			t.Errorf("%+v: capacity for %d", test, m.allowed)
		}
	}
}

func TestWithoutFilesForAnotherConnectionNoneIsAllowedAndThatIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine()
		m.files = files{limit: 1024, open: 959}
		for range 3 {
			m.check()
			time.Sleep(shortAfter / 2)
		}
		if got := m.latest.Load(); m.allowed != 0 || got.memoryShort || !strings.Contains(got.reason(), "959 of 1024 are open") {
			t.Errorf("%d are allowed: %q", m.allowed, got.reason())
		}
		m.files.open = 500
		m.check()
		if got := m.latest.Load().reason(); m.allowed != 230 || got != "" {
			t.Errorf("%d are allowed: %q", m.allowed, got)
		}
		for _, words := range []string{"open files are short", "LimitNOFILE", "no longer short"} {
			if log := m.log.String(); !strings.Contains(log, words) {
				t.Errorf("no %q in the log:\n%s", words, log)
			}
		}
	})
}

func TestOpenFilesAreCounted(t *testing.T) {
	count := newFileCounter(func() int { return 0 })
	count.countOthers()
	if got := count.read(); got.limit < 3 || got.open < 3 {
		t.Errorf("%+v", got)
	}
}

func TestGarbageIsCollectedBeforeConnectionsHaveToWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine()
		m.use(950, 0)
		m.garbage = 300
		if m.check(); m.allowed != 250 || m.collects != 1 {
			t.Fatalf("%d are allowed after %d collections", m.allowed, m.collects)
		}
		m.use(950, 40) // too soon for another collection
		if m.check(); m.allowed != 0 || m.collects != 1 {
			t.Errorf("%d are allowed after %d collections", m.allowed, m.collects)
		}
	})
}

func TestCollectionsAreBoundedWhileMemoryStaysShort(t *testing.T) {
	for takes, want := range map[time.Duration]int{0: 12, 2 * time.Second: 2} { // in a minute
		synctest.Test(t, func(t *testing.T) {
			m := newMachine()
			m.takes = takes
			m.use(990, 0)
			for began := time.Now(); time.Since(began) < time.Minute; {
				time.Sleep(m.check())
			}
			if !m.latest.Load().memoryShort || m.collects != want {
				t.Errorf("short %v; %d collections of %v in a minute, want %d", m.latest.Load().memoryShort, m.collects, takes, want)
			}
		})
	}
}

func TestWhenClientsLeaveWhileMemoryIsShortTheirGarbageIsCollected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine()
		m.use(990, 0)
		m.check()
		m.garbage = 500 // not known before a collection
		for began := time.Now(); m.allowed == 0; time.Sleep(m.check()) {
			if time.Since(began) > minCollectInterval+checkInterval {
				t.Fatal("none are allowed yet")
			}
		}
	})
}

func TestTheClosestLimitCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine()
		m.use(500, 0)
		m.memory = append(m.memory,
			memory{source: "memory.max", limit: 2000 * setupCost, used: 1900 * setupCost}, memory{source: "other", limit: 9000 * setupCost, used: 8000 * setupCost})
		m.check()
		time.Sleep(shortAfter)
		m.check()
		if got := m.latest.Load(); m.allowed != 0 || got.memory.source != "memory.max" || !strings.Contains(got.reason(), "memory.max") {
			t.Errorf("%d are allowed: %+v", m.allowed, got)
		}
		m.memory = nil // the limits were removed
		m.check()
		if got := m.latest.Load(); m.allowed < maxRate || got.memory.limit != 0 || got.reason() != "" {
			t.Errorf("%d are allowed: %+v", m.allowed, got)
		}
	})
}

func TestMemoryIsCheckedSoonWhenMuchWasCharged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine()
		m.use(100, 0)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { defer close(ended); m.run(ctx) }()
		synctest.Wait()
		m.use(500, 0)
		m.budget.Force(budget.Call, budget.Amount{Memory: 400 * setupCost})
		synctest.Sleep(minCheckInterval)
		if n := m.capacity(); n != 400 {
			t.Errorf("%d are allowed", n)
		}
		cancel()
		<-ended
	})
}

func TestDuringLoginsChecksComeBeforeABurstCouldUseUpTheMemory(t *testing.T) {
	for name, c := range map[string]struct {
		byMemory, byFiles int // For how many more connections there is capacity.
		shared            bool
		want              time.Duration
	}{
		"ample":                {50_000, 50_000, false, time.Second},
		"a small edge":         {8000, 50_000, false, 800 * time.Millisecond},
		"little memory":        {1100, 50_000, false, 100 * time.Millisecond},
		"hardly any memory":    {3, 50_000, false, minCheckInterval},
		"no memory":            {0, 50_000, false, minCheckInterval},
		"few files":            {50_000, 700, false, time.Second},
		"no files":             {50_000, 0, false, minCheckInterval},
		"beside a new process": {8000, 50_000, true, minCheckInterval},
	} {
		m := newMachine()
		m.other = c.shared
		s := &state{inSetup: 1, left: budget.Amount{Memory: int64(c.byMemory) * setupCost, Files: 2 * int64(c.byFiles)}}
		if got := m.nextCheck(s, true); got != c.want {
			t.Errorf("%s: the next check comes after %v, want %v", name, got, c.want)
		}
	}
}

func TestRefusalsAreLoggedWithARemedyOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine()
		m.use(500, 0)
		for range 61 {
			m.budget.CountRefusal(budget.Request)
			m.check()
			time.Sleep(time.Second)
		}
		time.Sleep(time.Hour)
		m.check()
		log := m.log.String()
		for _, words := range []string{"level=WARN", "status 503", "use=request", "times=1 ", "times=60 ", "GOMEMLIMIT", "remedy="} {
			if !strings.Contains(log, words) {
				t.Errorf("no %s in the log:\n%s", words, log)
			}
		}
		if n := strings.Count(log, "\n"); n != 2 {
			t.Errorf("%d lines:\n%s", n, log)
		}
	})
}

func TestSocketBuffersInTheControlGroupCountAsBacklogs(t *testing.T) {
	m := newMachine()
	m.use(600, 0)
	if m.check(); m.budget.Scarce(budget.Backlog) {
		t.Error("backlogs are scarce without any")
	}
	m.memory[0].sockets = 400 * setupCost
	if m.check(); !m.budget.Scarce(budget.Backlog) {
		t.Error("backlogs may grow although sockets hold more than is free")
	}
}

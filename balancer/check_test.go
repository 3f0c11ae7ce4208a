package balancer_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

const interval = 5 * time.Second

var errRefused = &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}

// checked runs a test over a pool that is checked each 5 s with rise 2, fall 3. end ends the check and waits for it.
func checked(t *testing.T, o balancer.Options, n int, test func(p *balancer.Pool, asked *prober, end func())) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(o, endpoints(make([]uint32, n)...))
		asked := &prober{answers: make(map[string]error), asked: make(map[string][]time.Time)}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			p.Check(ctx, balancer.CheckOptions{Prober: asked})
			close(ended)
		}()
		end := func() { cancel(); <-ended }
		defer end()
		synctest.Wait()
		test(p, asked, end)
	})
}

// probes waits until addr was probed n times more.
func probes(asked *prober, addr string, n int) {
	for before := len(asked.times(addr)); len(asked.times(addr)) < before+n; {
		time.Sleep(interval / 100)
	}
	synctest.Wait()
}

func mustBe(t *testing.T, p *balancer.Pool, addr string, up, draining bool, reason string) {
	t.Helper()
	if e := status(t, p, addr); e.Up != up || e.Draining != draining || e.Ejected || e.Reason != reason {
		t.Errorf("%s is up=%v draining=%v ejected=%v %q, want up=%v draining=%v %q",
			addr, e.Up, e.Draining, e.Ejected, e.Reason, up, draining, reason)
	}
}

func TestAnEndpointIsDownAfterFallFailuresAndUpAfterRiseSuccesses(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
		checked(t, balancer.Options{Policy: policy}, 3, func(p *balancer.Pool, asked *prober, _ func()) {
			probes(asked, "B", 1)
			mustBe(t, p, "B", true, false, "")
			asked.answer("B", errRefused)
			probes(asked, "B", 2)
			mustBe(t, p, "B", true, false, "check failed: connection refused (2 of 3)")
			if got := serve(t, p, 100); got["B"] == 0 {
				t.Error("B is out before it is down")
			}
			probes(asked, "B", 1)
			mustBe(t, p, "B", false, false, "check failed: connection refused (3 of 3)")
			if got := serve(t, p, 100); got["B"] != 0 {
				t.Errorf("B is down and got %d connections", got["B"])
			}
			probes(asked, "B", 10)
			asked.answer("B", nil)
			probes(asked, "B", 1)
			mustBe(t, p, "B", false, false, "check failed: connection refused (3 of 3)")
			probes(asked, "B", 1)
			mustBe(t, p, "B", true, false, "")
			if got := serve(t, p, 100); got["B"] == 0 {
				t.Error("B is up and gets no connections")
			}
		})
	})
}

func TestASuccessBetweenFailuresStartsTheCountAgain(t *testing.T) {
	checked(t, balancer.Options{}, 2, func(p *balancer.Pool, asked *prober, _ func()) {
		for range 5 {
			asked.answer("B", errRefused)
			probes(asked, "B", 2)
			asked.answer("B", nil)
			probes(asked, "B", 1)
			mustBe(t, p, "B", true, false, "")
		}
		asked.answer("B", errRefused)
		probes(asked, "B", 3)
		for range 5 {
			asked.answer("B", nil)
			probes(asked, "B", 1)
			asked.answer("B", errRefused)
			probes(asked, "B", 1)
		}
		if status(t, p, "B").Up {
			t.Error("B is up without two successes in a row")
		}
	})
}

func TestAProbeThatTakesTooLongSaysSo(t *testing.T) {
	checked(t, balancer.Options{}, 2, func(p *balancer.Pool, asked *prober, _ func()) {
		asked.take(time.Hour)
		time.Sleep(3*interval + 4*time.Second)
		mustBe(t, p, "A", false, false, "check failed: no answer within 2s (3 of 3)")
	})
}

func TestAnEndpointThatAsksForItIsDrainedAtOnceUntilItIsWell(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
		checked(t, balancer.Options{Policy: policy}, 2, func(p *balancer.Pool, asked *prober, _ func()) {
			fill(t, p, 20)
			had := status(t, p, "B").Connections
			asked.answer("B", fmt.Errorf("probing: %w", balancer.Draining{Reason: "503 NODE_EVACUATING"}))
			probes(asked, "B", 1)
			mustBe(t, p, "B", true, true, "draining: 503 NODE_EVACUATING")
			if got := serve(t, p, 100); got["B"] != 0 || status(t, p, "B").Connections != had {
				t.Errorf("B got %d connections", got["B"])
			}
			asked.answer("B", errRefused)
			probes(asked, "B", 2)
			mustBe(t, p, "B", true, true, "draining: 503 NODE_EVACUATING")
			asked.answer("B", nil)
			probes(asked, "B", 1)
			mustBe(t, p, "B", true, false, "")

			asked.answer("B", balancer.Draining{Reason: "again"})
			probes(asked, "B", 1)
			asked.answer("B", errRefused)
			probes(asked, "B", 3)
			mustBe(t, p, "B", false, false, "check failed: connection refused (3 of 3)")
			asked.answer("B", balancer.Draining{Reason: "back, not to stay"})
			probes(asked, "B", 1)
			mustBe(t, p, "B", true, true, "draining: back, not to stay")
		})
	})
}

func TestDrainingByHandAndByTheCheckAreUndoneApart(t *testing.T) {
	checked(t, balancer.Options{}, 2, func(p *balancer.Pool, asked *prober, _ func()) {
		drain(p, "B")
		asked.answer("B", balancer.Draining{Reason: "evacuation"})
		probes(asked, "B", 1)
		mustBe(t, p, "B", true, true, "drained by hand; draining: evacuation")
		asked.answer("B", nil)
		probes(asked, "B", 5)
		mustBe(t, p, "B", true, true, "drained by hand")
		asked.answer("B", balancer.Draining{Reason: "evacuation"})
		probes(asked, "B", 1)
		drain(p)
		mustBe(t, p, "B", true, true, "draining: evacuation")
	})
}

func TestEndpointsAreProbedEachIntervalButNotInStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{}, numbered(200))
		asked := &prober{answers: make(map[string]error), asked: make(map[string][]time.Time)}
		ctx, cancel := context.WithTimeout(t.Context(), 20*interval)
		defer cancel()
		began := time.Now()
		p.Check(ctx, balancer.CheckOptions{Prober: asked})
		var early int
		for _, e := range numbered(200) {
			times := asked.times(e.Addr)
			if first := times[0].Sub(began); first > interval {
				t.Errorf("%s was first probed after %v", e.Addr, first)
			} else if first < interval/2 {
				early++
			}
			for i := 1; i < len(times); i++ {
				if between := times[i].Sub(times[i-1]); between < interval*9/10 || between > interval*11/10 {
					t.Errorf("%s was probed %v after its last probe", e.Addr, between)
				}
			}
		}
		if early < 60 || early > 140 {
			t.Errorf("%d of 200 were first probed in the first half of the interval", early)
		}
	})
}

// partlyHung answers in 50 ms, but for some that hang.
type partlyHung struct {
	hung map[string]bool

	mu      sync.Mutex
	last    map[string]time.Time
	longest time.Duration // between two probes of one endpoint
}

func (p *partlyHung) Probe(ctx context.Context, addr string) error {
	p.mu.Lock()
	if last, before := p.last[addr]; before {
		p.longest = max(p.longest, time.Since(last))
	}
	p.last[addr] = time.Now()
	p.mu.Unlock()
	if p.hung[addr] {
		<-ctx.Done()
		return ctx.Err()
	}
	time.Sleep(50 * time.Millisecond)
	return nil
}

func TestLongTheIntervalHoldsForThousandsOfEndpointsOfWhichManyHang(t *testing.T) {
	for hung, wantLate := range map[int]bool{60: false, 1000: false, 5000: true} {
		synctest.Test(t, func(t *testing.T) {
			all := numbered(5000)
			asked := &partlyHung{hung: make(map[string]bool), last: make(map[string]time.Time)}
			for _, e := range all[:hung] {
				asked.hung[e.Addr] = true
			}
			var late []time.Duration
			p := newPool(balancer.Options{}, all)
			ctx, cancel := context.WithTimeout(t.Context(), 35*time.Second)
			defer cancel()
			reason := make(chan string, 1)
			time.AfterFunc(30*time.Second, func() { reason <- p.Status().Endpoints[0].Reason })
			p.Check(ctx, balancer.CheckOptions{Prober: asked, OnLate: func(d time.Duration) { late = append(late, d) }})
			if got := asked.longest > interval*12/10; got != wantLate {
				t.Errorf("%d hang: %v between two probes", hung, asked.longest)
			}
			text := <-reason
			if got := strings.Contains(text, "there are too many endpoints for health.active.interval"); got != wantLate || (len(late) > 0) != wantLate || len(late) > 2 {
				t.Errorf("%d hang: the status says %q, and it was said %d times", hung, text, len(late))
			}
		})
	}
}

func TestTheCheckFollowsEndpointsAsTheyComeAndGo(t *testing.T) {
	checked(t, balancer.Options{}, 2, func(p *balancer.Pool, asked *prober, _ func()) {
		time.Sleep(time.Minute)
		p.Update(endpoints(1, 1, 1)[1:])
		gone := len(asked.times("A"))
		time.Sleep(interval + time.Millisecond)
		if len(asked.times("C")) == 0 {
			t.Error("C was not probed within an interval of its coming")
		}
		time.Sleep(time.Minute)
		if got := len(asked.times("A")); got != gone {
			t.Errorf("A was probed %d times after it had left", got-gone)
		}
		p.Update(endpoints(1))
		time.Sleep(interval + time.Millisecond)
		if got := len(asked.times("A")); got == gone {
			t.Error("A is not probed after its return")
		}
	})
}

func TestAnEndpointThatLeavesAndReturnsIsUpUntilItsProbesSayOtherwise(t *testing.T) {
	checked(t, balancer.Options{}, 2, func(p *balancer.Pool, asked *prober, _ func()) {
		_, leases := fill(t, p, 10) // for the pool to remember the endpoint
		asked.answer("A", errRefused)
		probes(asked, "A", 3)
		p.Update(endpoints(1, 1)[1:])
		p.Update(endpoints(1, 1))
		mustBe(t, p, "A", true, false, "")
		if got := serve(t, p, 100); got["A"] == 0 {
			t.Error("A gets no connections")
		}
		probes(asked, "A", 3)
		if status(t, p, "A").Up {
			t.Error("A is up")
		}
		for i := range leases {
			leases[i].Done(balancer.Broken)
		}
	})
}

func TestTheVerdictsEndWithTheCheck(t *testing.T) {
	checked(t, balancer.Options{}, 3, func(p *balancer.Pool, asked *prober, end func()) {
		asked.answer("A", errRefused)
		asked.answer("B", balancer.Draining{Reason: "evacuation"})
		probes(asked, "A", 3)
		end()
		for _, addr := range []string{"A", "B", "C"} {
			mustBe(t, p, addr, true, false, "")
		}
	})
}

func TestAProbeThatIsInterruptedIsNobodysFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hear := func(c balancer.Change) { t.Errorf("heard of %+v", c) }
		p := newPool(balancer.Options{OnChange: hear}, endpoints(1, 1))
		asked := &prober{answers: make(map[string]error), asked: make(map[string][]time.Time), takes: time.Hour}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		p.Check(ctx, balancer.CheckOptions{Prober: asked, Timeout: time.Hour, Fall: 1})
	})
}

// errNoFiles is the result of a probe that this host cannot make.
var errNoFiles = balancer.Inconclusive{Err: syscall.EMFILE}

func TestAProbeThatThisHostCannotMakeIsNobodysFailure(t *testing.T) {
	checked(t, balancer.Options{}, 2, func(p *balancer.Pool, asked *prober, _ func()) {
		asked.answer("B", fmt.Errorf("no answer: %w", errNoFiles))
		probes(asked, "B", 10)
		mustBe(t, p, "B", true, false, "")
		asked.answer("B", errRefused)
		probes(asked, "B", 3)
		asked.answer("B", errNoFiles)
		probes(asked, "B", 10)
		mustBe(t, p, "B", false, false, "check failed: connection refused (3 of 3)")
	})
}

// busy is a prober in a process that gets the CPU only now and then.
type busy struct{}

func (busy) Probe(ctx context.Context, _ string) error {
	<-ctx.Done()
	time.Sleep(time.Second)
	return ctx.Err()
}

func TestTheDelayOfThisProcessIsNobodysFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{MaxFails: 3}, endpoints(1, 1, 1))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		unserved(t, p, "A")
		var running sync.WaitGroup
		running.Go(func() { p.Verify(ctx, busy{}) })
		running.Go(func() { p.Check(ctx, balancer.CheckOptions{Prober: busy{}}) })
		time.Sleep(4 * time.Minute)
		for _, e := range p.Status().Endpoints {
			if !e.Up || e.Reason != "" {
				t.Errorf("%+v", e)
			}
		}
		running.Wait()
	})
}

func TestWhenTheCheckFindsNobodyWellAllAreTried(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
		checked(t, balancer.Options{Policy: policy}, 3, func(p *balancer.Pool, asked *prober, _ func()) {
			for _, addr := range []string{"A", "B"} {
				asked.answer(addr, errors.New("wrong path"))
			}
			asked.answer("C", balancer.Draining{Reason: "404"})
			probes(asked, "A", 5)
			if got := serve(t, p, 300); len(got) != 3 {
				t.Errorf("got %v, want all three tried", got)
			}
		})
	})
}

func TestACheckThatSucceedsBringsAnUnreachableEndpointBackSooner(t *testing.T) {
	for outcome, sooner := range map[balancer.Outcome]bool{balancer.ConnectFailed: true, balancer.Refused: false} {
		o := balancer.Options{MaxFails: 3, FailTimeout: time.Hour}
		checked(t, o, 3, func(p *balancer.Pool, asked *prober, _ func()) {
			ctx, cancel := context.WithCancel(context.Background()) // that of t is not of the bubble
			verified := make(chan struct{})
			go func() { defer close(verified); p.Verify(ctx, asked) }()
			defer func() { cancel(); <-verified }()
			for range 3 {
				l := takeAt(t, p, "B")
				l.Done(outcome)
			}
			probes(asked, "B", 1)
			mustBeEjected(t, p, "B", true)
			time.Sleep(10 * interval)
			mustBeEjected(t, p, "B", !sooner)
		})
	}
}

func TestAnEndpointThatComesUpStartsSlowly(t *testing.T) {
	o := balancer.Options{SlowStart: balancer.SlowStart{ConnectsPerSecond: pace, For: slowTime}}
	for _, problem := range []error{errRefused, balancer.Draining{Reason: "evacuation"}} {
		checked(t, o, 2, func(p *balancer.Pool, asked *prober, _ func()) {
			asked.answer("B", problem)
			probes(asked, "B", 3)
			asked.answer("B", nil)
			for status(t, p, "B").Reason != "slow start: 50 connections/s for 30s" {
				probes(asked, "B", 1)
			}
			mustStartSlowly(t, p, "B")
		})
	}
}

func TestOnChangeIsCalledForTheCheck(t *testing.T) {
	var mu sync.Mutex
	var heard []string
	o := balancer.Options{MaxFails: 2, FailTimeout: time.Hour, OnChange: func(c balancer.Change) {
		mu.Lock()
		defer mu.Unlock()
		heard = append(heard, fmt.Sprintf("%s %v: %s", c.Address, c.Up, c.Reason))
	}}
	checked(t, o, 2, func(p *balancer.Pool, asked *prober, end func()) {
		asked.answer("B", balancer.Draining{Reason: "evacuation"})
		probes(asked, "B", 2)
		asked.answer("B", errRefused)
		probes(asked, "B", 5)
		asked.answer("B", nil)
		probes(asked, "B", 3)
		failAt(t, p, "B", 2, nil)
		asked.answer("B", errRefused)
		probes(asked, "B", 3)
		asked.answer("B", nil)
		probes(asked, "B", 2) // no return: it is still ejected
		l := takeAt(t, p, "B")
		l.Established(0)
		asked.answer("B", errRefused)
		probes(asked, "B", 3)
		end()
		want := []string{
			"B false: draining: evacuation",
			"B false: check failed: connection refused (3 of 3)",
			"B true: the check succeeded",
			"B false: connect failed (2 of 2 within 1h0m0s), next try in 1h0m0s",
			"B false: check failed: connection refused (3 of 3)",
			"B true: a connection succeeded",
			"B false: check failed: connection refused (3 of 3)",
			"B true: the endpoint is no longer checked",
		}
		if !slices.Equal(heard, want) {
			t.Errorf("heard\n%s\nwant\n%s", strings.Join(heard, "\n"), strings.Join(want, "\n"))
		}
	})
}

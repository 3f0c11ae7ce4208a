package balancer_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

// probeFunc is a prober.
type probeFunc func(ctx context.Context, addr string) error

func (f probeFunc) Probe(ctx context.Context, addr string) error { return f(ctx, addr) }

// leavesAfter waits for the endpoint of l, and returns when the attempt ends for its silence, or 0 if it has not after 3 s. meanwhile is
// called at each step.
func leavesAfter(s *balancer.Search, l *balancer.Lease, meanwhile func()) time.Duration {
	const step = 50 * time.Millisecond
	watch := s.Watch(l)
	for waited := step; waited <= 3*time.Second; waited += step {
		<-time.After(step)
		meanwhile()
		if err := watch.Unanswered(waited); err != nil {
			s.Failed(l, err)
			l.DoneError(balancer.Silent, err)
			return waited
		}
	}
	return 0
}

func acceptAt(t *testing.T, p *balancer.Pool, addr string, took time.Duration) {
	l := takeAt(t, p, addr)
	l.Established(took)
	l.Done(balancer.Served)
}

func TestWhenAnAttemptLeavesASilentEndpoint(t *testing.T) {
	type hook func(*testing.T, *balancer.Pool)
	for name, test := range map[string]struct {
		endpoints         []balancer.Endpoint
		tries             int
		before, meanwhile hook
		want              time.Duration
	}{
		"another endpoint works": {endpoints: endpoints(1, 1), want: 250 * time.Millisecond},
		"it is the only one":     {endpoints: endpoints(1)},
		"there is one try":       {endpoints: endpoints(1, 1), tries: 1},
		"the other is drained":   {endpoints: endpoints(1, 1), before: func(_ *testing.T, p *balancer.Pool) { drain(p, "B") }},
		"the other is a backup":  {endpoints: []balancer.Endpoint{{Addr: "A"}, {Addr: "B", Backup: true}}, want: 1250 * time.Millisecond},
		"it is distant": {endpoints: endpoints(1, 1), want: 600 * time.Millisecond, before: func(t *testing.T, p *balancer.Pool) {
			acceptAt(t, p, "A", 300*time.Millisecond)
		}},
		"it accepts other clients": {endpoints: endpoints(1, 1), meanwhile: func(t *testing.T, p *balancer.Pool) {
			acceptAt(t, p, "A", time.Millisecond)
		}},
		"the other's queue overflows": {endpoints: endpoints(1, 1), meanwhile: func(t *testing.T, p *balancer.Pool) {
			acceptAt(t, p, "B", time.Millisecond)
			waiting := takeAt(t, p, "B")
			new(balancer.Search).Watch(&waiting).Unanswered(time.Second)
			waiting.Done(balancer.Broken)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPool(balancer.Options{}, test.endpoints)
				run := func(h hook) {
					if h != nil {
						h(t, p)
					}
				}
				run(test.before)
				<-time.After(time.Second)
				l := takeAt(t, p, "A")
				if got := leavesAfter(&balancer.Search{Tries: test.tries}, &l, func() { run(test.meanwhile) }); got != test.want {
					t.Errorf("it left after %v, want %v (0 is never)", got, test.want)
				}
			})
		})
	}
}

func TestASilentEndpointIsAvoidedButNotBlamed(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
		synctest.Test(t, func(t *testing.T) {
			p := newPool(balancer.Options{Policy: policy, MaxFails: 1}, endpoints(1, 1))
			l := takeAt(t, p, "A")
			l.Done(balancer.Silent)
			if got, _ := fill(t, p, 20); got["A"] != 0 {
				t.Errorf("the silent endpoint is picked: %v", got)
			}
			if a := status(t, p, "A"); !a.Up || a.FailuresTotal != 0 || !strings.Contains(a.Reason, "silent") {
				t.Errorf("status: %+v", a)
			}
			drain(p, "B")
			if got := serve(t, p, 1); got["A"] != 1 {
				t.Errorf("without an alternative: %v", got)
			}
			<-time.After(3 * time.Second)
			if a := status(t, p, "A"); a.Reason != "" {
				t.Errorf("the silence does not end: %+v", a)
			}
		})
	})
}

func TestProbesDecideAboutASilentEndpoint(t *testing.T) {
	for _, answers := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			p := newPool(balancer.Options{MaxFails: 3, FailTimeout: 10 * time.Second}, endpoints(1, 1))
			fill(t, p, 2)
			go p.Verify(t.Context(), probeFunc(func(ctx context.Context, addr string) error {
				if addr == "A" && !answers {
					<-ctx.Done()
				}
				return ctx.Err()
			}))
			l := takeAt(t, p, "A")
			l.Done(balancer.Silent)
			for range 80 {
				<-time.After(100 * time.Millisecond)
				// A silence can run out at the very instant at which a failed probe ejects the endpoint. Let that probe finish first.
				synctest.Wait()
				if got := serve(t, p, 4); (got["A"] > 0) != answers {
					t.Fatalf("A answers probes: %v; picks: %v", answers, got)
				}
			}
			if a := status(t, p, "A"); a.Ejected == answers {
				t.Errorf("A answers probes: %v; status: %+v", answers, a)
			}
		})
	}
}

func TestASearchReturnsToASilentEndpointIfTheOthersFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{}, endpoints(100, 10, 5, 1))
		search := &balancer.Search{Tries: 2}
		var order string
		for l, err := search.Next(p); err == nil; l, err = search.Next(p) {
			order += l.Addr()
			if l.Addr() != "A" || leavesAfter(search, &l, func() {}) == 0 {
				search.Failed(&l, errors.New("refused or timed out"))
				l.Done(balancer.ConnectFailed)
			}
		}
		if order != "ABCA" {
			t.Errorf("it tried %s, want ABCA", order)
		}
	})
}

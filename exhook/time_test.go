package exhook_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

// simulate runs a test under synctest, with a network in memory. So it does not wait, and a busy host cannot make a call late.
func simulate(t *testing.T, test func(t *testing.T, in *pipes)) {
	synctest.Test(t, func(t *testing.T) { test(t, newPipes()) })
}

// bubble simulates an upstream with one provider.
func bubble(t *testing.T, s setup, test func(t *testing.T, r *rig, p *provider), hooks ...string) {
	simulate(t, func(t *testing.T, in *pipes) {
		p := aProviderIn(t, in, "provider", hooks...)
		test(t, aRig(t, s, p), p)
	})
}

func between(t *testing.T, what string, took, earliest, latest time.Duration) {
	t.Helper()
	if took < earliest || took > latest {
		t.Errorf("%s: after %v, want %v to %v", what, took, earliest, latest)
	}
}

func TestCallsWaitASecondForAProviderThatWasLostAndThenNotAtAll(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		p.kill()
		synctest.Wait()
		began := time.Now()
		_, err := r.call(hook.ClientConnected, "c", "")
		wantCode(t, err, codes.Unavailable)
		between(t, "the first", time.Since(began), time.Second, 1200*time.Millisecond)
		began = time.Now()
		_, err = r.call(hook.ClientConnected, "c", "")
		wantCode(t, err, codes.Unavailable)
		between(t, "the second", time.Since(began), 0, 20*time.Millisecond)
	}, "client.connected")
}

func TestCallsAtTheVeryBeginningWaitForTheFirstEndpoints(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		p := aProviderIn(t, in, "provider", "client.connected")
		r := aRigAt(t, setup{in: in})
		time.AfterFunc(300*time.Millisecond, func() { r.endpoints(p.addr) })
		r.mustCall(hook.ClientConnected, "c", "")
	})
}

func TestWithoutEndpointsCallsWaitASecondAfterTheStartAndThenNotAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := aRigAt(t, setup{in: newPipes(), settings: exhook.Settings{Hooks: &exhook.Hooks{Configured: specs("client.authorize")}}})
		began := time.Now()
		if _, err := r.load(hook.V2, node1); err != nil {
			t.Error(err)
		}
		between(t, "OnProviderLoaded", time.Since(began), time.Second, 1100*time.Millisecond)
		began = time.Now()
		_, err := r.call(hook.ClientConnected, "c", "")
		wantCode(t, err, codes.Unavailable)
		between(t, "a call", time.Since(began), 0, 20*time.Millisecond)
	})
}

func TestACallThatWaitsGoesOnWhenTheProviderIsBack(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		p.kill()
		synctest.Wait()
		back := make(chan struct{})
		go func() {
			defer close(back)
			time.Sleep(300 * time.Millisecond)
			p.start()
		}()
		if _, err := r.call(hook.ClientConnected, "c", ""); err != nil {
			t.Error(err)
		}
		<-back
	}, "client.connected")
}

func TestReconnectsBackOffWhileAnotherProviderServes(t *testing.T) {
	var dials atomic.Int64
	bubble(t, setup{}, func(t *testing.T, r *rig, other *provider) {
		r.mustLoad(node1)
		refuse := func(context.Context, string) (net.Conn, error) {
			dials.Add(1)
			return nil, errors.New("connection refused")
		}
		r.configure(exhook.Settings{Dial: refuse})
		p := aProviderIn(t, r.net, "refusing")
		r.endpoints(other.addr, p.addr)
		time.Sleep(time.Second)
		if n := dials.Load(); n < 2 || n > 8 {
			t.Errorf("%d in the first second", n)
		}
		time.Sleep(time.Minute)
		before := dials.Load()
		time.Sleep(time.Minute)
		if n := dials.Load() - before; n < 11 || n > 25 {
			t.Errorf("%d in a minute", n)
		}
		t.Log("new settings count from the next one on")
		r.configure(exhook.Settings{Hooks: &exhook.Hooks{}, Dial: r.dialProvider})
		time.Sleep(6 * time.Second)
		if s := r.status(p.addr); !s.Connected || s.Reason != "" {
			t.Errorf("%+v", s)
		}
	})
}

func TestAProviderIsNotBlamedIfThisHostCannotConnect(t *testing.T) {
	noFiles := func(context.Context, string) (net.Conn, error) { return nil, syscall.EMFILE }
	bubble(t, setup{settings: exhook.Settings{Dial: noFiles}}, func(t *testing.T, r *rig, _ *provider) {
		time.Sleep(time.Minute)
		if e := r.pool.Status().Endpoints[0]; e.FailuresTotal != 0 {
			t.Errorf("%+v", e)
		}
	})
}

func TestEMQXsOnProviderLoadedWaitsASecondWhereThereIsAnAnswerWithoutProviders(t *testing.T) {
	s := setup{settings: exhook.Settings{Hooks: &exhook.Hooks{Configured: specs("client.authenticate")}}}
	bubble(t, s, func(t *testing.T, r *rig, p *provider) {
		p.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		began := time.Now()
		got, err := r.load(hook.V2, node1)
		if err != nil || shown(got) != "[client.authenticate]" {
			t.Fatal(got, err)
		}
		between(t, "answered", time.Since(began), time.Second, 1100*time.Millisecond)
	})
}

func TestOnProviderLoadedIsRepeatedUntilAProviderAnswers(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		failures := 3
		p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			if failures--; failures >= 0 {
				return nil, grpcstatus.Error(codes.Internal, "not yet")
			}
			return nil, nil
		})
		if _, err := r.load(hook.V2, node1); err != nil {
			t.Error("though a provider answered within five seconds:", err)
		}
		if s := r.status(p.addr); s.Loaded {
			t.Error("loaded at once")
		}
		synctest.Sleep(8 * time.Second)
		if s := r.status(p.addr); !s.Loaded || len(p.got(hook.ProviderLoaded)) != 4 {
			t.Errorf("%+v, %d attempts", s, len(p.got(hook.ProviderLoaded)))
		}
		r.mustLoad(node1)
	}, "client.connected")
}

func TestTheSecondProviderIsAskedWhenItIsTime(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := aProviderIn(t, in, "a", "client.authorize"), aProviderIn(t, in, "b", "client.authorize")
		var asked atomic.Int64
		for _, p := range []*provider{a, b} {
			p.answers(func(ctx context.Context, h received, q []byte) ([]byte, error) {
				if h.hook == hook.ProviderLoaded {
					return nil, nil
				}
				if asked.Add(1) == 1 {
					return hang(ctx, h, q)
				}
				return nil, nil
			})
		}
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{HedgeAfter: 300 * time.Millisecond}}}, a, b)
		r.mustLoad(node1)
		began := time.Now()
		r.mustCall(hook.ClientAuthorize, "c", "")
		between(t, "answered", time.Since(began), 300*time.Millisecond, 330*time.Millisecond)
	})
}

// Otherwise each of its calls would take as long as the hedge.
func TestAProviderThatIsAlwaysTooSlowIsEjectedThoughHedgesHideIt(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b, c := aProviderIn(t, in, "a", "client.authorize"), aProviderIn(t, in, "b", "client.authorize"), aProviderIn(t, in, "c", "client.authorize")
		a.answers(hang)
		s := setup{in: in, settings: exhook.Settings{Hooks: &exhook.Hooks{HedgeAfter: 100 * time.Millisecond}}}
		s.pool = balancer.Options{Policy: balancer.RoundRobin, MaxFails: 2, FailTimeout: time.Minute}
		r := aRig(t, s, a, b, c)
		r.mustLoad(node1)
		for range 30 {
			r.mustCall(hook.ClientAuthorize, "c", "")
		}
		if e := r.pool.Status().Endpoints[0]; e.Up || !strings.Contains(e.Reason, "a hedged call to another hook server") {
			t.Errorf("%+v", e)
		}
		if n := len(a.got()); n > 6 {
			t.Errorf("%d calls at the slow one", n)
		}
	})
}

func TestANodeThatUnloadedIsForgottenAfterAWhile(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		if _, err := r.invoke(hook.Method{Version: hook.V2, Hook: hook.ProviderUnloaded}.Path(), request(hook.ProviderUnloaded, "", "", node1)); err != nil {
			t.Fatal(err)
		}
		r.mustCall(hook.ClientConnected, "c", "")
		if n := len(p.got(hook.ProviderLoaded)); n != 1 {
			t.Errorf("heard of %d times", n)
		}
		time.Sleep(11 * time.Second)
		r.mustCall(hook.ClientConnected, "c", "")
		if n := len(p.got(hook.ProviderLoaded)); n != 2 {
			t.Errorf("heard of %d times after that", n)
		}
	}, "client.connected")
}

package exhook_test

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// drainOnly drains these providers, and enables all others.
func (r *rig) drainOnly(drained ...*provider) {
	r.pool.SetDrains(func(addr, _, _ string) (string, bool) {
		return "test", slices.ContainsFunc(drained, func(p *provider) bool { return p.addr == addr })
	})
}

// duringMaintenance simulates two providers of a hook. The first has been drained and stopped for longer than calls wait in an outage.
func duringMaintenance(t *testing.T, h hook.Hook, test func(t *testing.T, r *rig, stopped, running *provider)) {
	simulate(t, func(t *testing.T, in *pipes) {
		stopped, running := in.provider(t, h.String()), in.provider(t, h.String())
		r := aRig(t, setup{pool: balancer.Options{MaxFails: 3}}, stopped, running)
		r.mustLoad(node1)
		r.drainOnly(stopped)
		stopped.kill()
		time.Sleep(35 * time.Second)
		test(t, r, stopped, running)
	})
}

func TestCallsWaitForAnEnabledProviderWhileTheOtherIsDrained(t *testing.T) {
	for _, h := range []hook.Hook{hook.ClientAuthenticate, hook.MessagePublish, hook.ClientConnected} {
		duringMaintenance(t, h, func(t *testing.T, r *rig, stopped, running *provider) {
			time.AfterFunc(200*time.Millisecond, stopped.start)
			r.drainOnly(running)
			r.mustCall(h, "c", "t")
			if got := len(stopped.got(h)); got != 1 {
				t.Errorf("calls of %v at the enabled provider = %d, want 1", h, got)
			}
		})
	}
}

func TestAnEnabledProviderIsConnectedAtOnce(t *testing.T) {
	duringMaintenance(t, hook.ClientConnected, func(t *testing.T, r *rig, stopped, _ *provider) {
		stopped.start()
		r.drainOnly()
		time.Sleep(300 * time.Millisecond)
		if s := r.status(stopped.addr); !s.Loaded {
			t.Errorf("the enabled provider takes no calls: %s", s.Reason)
		}
	})
}

func TestTheOutageOfAProviderBehindAProxyBeginsWhenItIsEnabled(t *testing.T) {
	bubble(t, setup{settings: withHooks("client.authenticate")}, func(t *testing.T, r *rig, p *provider) {
		r.drainOnly(p)
		p.answers(badGateway)
		r.mustLoad(node1)
		time.Sleep(35 * time.Second)
		time.AfterFunc(time.Second, func() { p.answers(nil) })
		r.drainOnly()
		r.mustCall(hook.ClientAuthenticate, "c", "")
	}, "client.authenticate")
}

func TestCallsStopWaitingForAnEnabledProviderThatDoesNotReturn(t *testing.T) {
	duringMaintenance(t, hook.ClientAuthenticate, func(t *testing.T, r *rig, _, running *provider) {
		r.drainOnly(running)
		time.Sleep(31 * time.Second)
		began := time.Now()
		_, err := r.call(hook.ClientAuthenticate, "c", "")
		wantCode(t, err, codes.Unavailable)
		between(t, "the failure", time.Since(began), 0, 0)
	})
}

func TestCallsWaitWhileTheOnlyProviderIsDrainedForAQuickRestart(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		r.drainOnly(p)
		p.kill()
		time.Sleep(time.Second)
		time.AfterFunc(2*time.Second, func() {
			r.drainOnly()
			p.start()
		})
		r.mustCall(hook.ClientAuthenticate, "c", "")
	}, "client.authenticate")
}

func TestNoCallWaitsForDrainedProvidersThatAreNotRestarting(t *testing.T) {
	duringMaintenance(t, hook.ClientAuthenticate, func(t *testing.T, r *rig, stopped, running *provider) {
		r.drainOnly(stopped, running)
		began := time.Now()
		r.mustLoad(node2)
		_, err := r.call(hook.ClientAuthenticate, "c", "")
		wantCode(t, err, codes.Unavailable)
		between(t, "OnProviderLoaded and the failure", time.Since(began), 0, 0)
	})
}

func TestNotificationsStayQueuedWhileAllProvidersAreDrained(t *testing.T) {
	s := setup{settings: exhook.Settings{Hooks: &exhook.Hooks{EarlyAck: []hook.Hook{hook.ClientConnected}}}}
	bubble(t, s, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		r.drainOnly(p)
		r.mustCall(hook.ClientConnected, "c", "")
		time.Sleep(35 * time.Second)
		if got := p.got(); len(got) > 0 {
			t.Fatalf("calls at the drained provider = %v, want none", got)
		}
		r.drainOnly()
		testwait.Until(t, "the notification is delivered", func() bool { return len(p.got()) == 1 })
	}, "client.connected")
}

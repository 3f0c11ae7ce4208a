package exhook_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/budget"
)

// budgetWith returns a budget of 64 MiB of which so many bytes are free.
func budgetWith(free int64) *budget.Budget {
	b := budget.New()
	b.Update(func() budget.Measurement {
		return budget.Measurement{Limit: budget.Amount{Memory: 64 << 20}, Free: budget.Amount{Memory: free}}
	})
	return b
}

func TestWithoutMemoryHooksAreStillLoadedAndClientsAuthenticated(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.authenticate", "client.authorize", "message.publish")
		b := budgetWith(0)
		r := aRig(t, setup{budget: b}, a)
		r.mustLoad(node1)
		r.loaded(a)
		r.mustCall(hook.ClientAuthenticate, "c", "")
		r.mustCall(hook.ClientAuthorize, "c", "t")
		r.call(hook.MessagePublish, "c", "t")
		if n := len(a.got(hook.ClientAuthenticate, hook.ClientAuthorize)); n != 2 || len(a.got(hook.MessagePublish)) != 0 {
			t.Errorf("the provider got %v", a.got())
		}
		if n := b.Stats()[budget.Call].Refused; n != 1 {
			t.Errorf("%d refusals were counted", n)
		}
	})
}

func TestAResponseThatDoesNotFitIsNoFailureOfTheProvider(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "message.publish")
		r := aRig(t, setup{budget: budgetWith(1 << 20)}, a)
		r.mustLoad(node1)
		r.loaded(a)
		a.answers(func(context.Context, received, []byte) ([]byte, error) { return make([]byte, 2<<20), nil })
		for range 20 {
			r.call(hook.MessagePublish, "c", "t")
		}
		a.answers(func(context.Context, received, []byte) ([]byte, error) { return nil, nil })
		r.mustCall(hook.MessagePublish, "c", "t")
		testwait.Until(t, "the status shows the last call", func() bool { return r.status(a.addr).Calls > 0 })
		if s := r.status(a.addr); len(a.got(hook.MessagePublish)) != 21 || s.Failures != 0 {
			t.Errorf("the provider got %d calls: %+v", len(a.got()), s)
		}
	})
}

func TestEarlyAcknowledgedHooksBeyondTheBudgetAreDroppedAndCounted(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		const sent = 30
		a := in.provider(t, "message.delivered")
		b := budgetWith(1 << 20)
		r := aRig(t, setup{budget: b, settings: exhook.Settings{Hooks: earlyHooks(0)}}, a)
		r.mustLoad(node1)
		a.kill()
		for i := range sent {
			r.mustCall(hook.MessageDelivered, fmt.Sprint(i), strings.Repeat("t", 20<<10))
		}
		s := r.hookStatus("message.delivered")
		if queued, dropped := s.EarlyQueued, s.EarlyDropped; queued == 0 || queued > 10 || queued+dropped != sent {
			t.Errorf("%d were queued and %d dropped", queued, dropped)
		}
		r.stop()
		if s := b.Stats()[budget.Notification]; s.Held.Memory != 0 || s.Refused == 0 {
			t.Errorf("at the end: %+v", s)
		}
	})
}

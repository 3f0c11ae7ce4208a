package exhook_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// blockFirst makes a provider keep the notification with topic 0 of the client "slow" until the result is closed.
func blockFirst(p *provider) chan struct{} {
	free := make(chan struct{})
	p.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
		if h.client == "slow" && h.topic == "0" {
			select {
			case <-free:
			case <-ctx.Done():
			}
		}
		return nil, nil
	})
	return free
}

// notify calls message.delivered. The simulated clock advances first, because batches are merged by time.
func (r *rig) notify(client, topic string) {
	r.t.Helper()
	time.Sleep(time.Microsecond)
	r.mustCall(hook.MessageDelivered, client, topic)
}

// topicsOf returns the topics of the notifications that a provider got about a client.
func topicsOf(p *provider, client string) (topics []string) {
	for _, h := range p.got(hook.MessageDelivered) {
		if h.client == client {
			topics = append(topics, h.topic)
		}
	}
	return topics
}

func awaitTopics(t *testing.T, p *provider, client string, want ...string) {
	t.Helper()
	testwait.Until(t, fmt.Sprint("the notifications ", want), func() bool { return len(topicsOf(p, client)) >= len(want) })
	if got := topicsOf(p, client); !slices.Equal(got, want) {
		t.Fatalf("%s: the provider got %v, want %v", client, got, want)
	}
}

func TestNotificationsKeepTheirOrderInAHandover(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		p := in.provider(t, "message.delivered")
		free := blockFirst(p)
		old := aRig(t, setup{settings: exhook.Settings{Hooks: earlyHooks(0)}}, p)
		next := aRig(t, setup{settings: exhook.Settings{Hooks: earlyHooks(0)}}, p)
		next.u.AddNotifications(exhook.PassedNotifications{AllPending: true})
		for i, r := range []*rig{old, old, next, old, next} { // as when only one of two connections has been handed over
			r.notify("slow", fmt.Sprint(i))
		}
		next.notify("other", "0")
		awaitTopics(t, p, "slow", "0")

		next.u.AddNotifications(old.u.TakeNotifications())
		awaitTopics(t, p, "other", "0")
		awaitTopics(t, p, "slow", "0") // which is still in flight in the old process

		close(free)
		if err := old.u.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		next.u.AddNotifications(old.u.TakeNotifications())
		awaitTopics(t, p, "slow", "0", "1", "2", "3", "4")
	})
}

func TestNotificationsThatTheNextProcessDidNotGetAreDelivered(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		p := in.provider(t, "message.delivered")
		free := blockFirst(p)
		r := aRig(t, setup{settings: exhook.Settings{Hooks: earlyHooks(0)}}, p)
		for i := range 3 {
			r.notify("slow", fmt.Sprint(i))
		}
		awaitTopics(t, p, "slow", "0")
		batch := r.u.TakeNotifications()
		r.notify("slow", "3")
		r.u.KeepNotifications(batch)
		r.notify("slow", "4")
		close(free)
		awaitTopics(t, p, "slow", "0", "1", "2", "3", "4")
	})
}

func TestTheNextProcessWaitsForTheProvidersThatWorkedBefore(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		working, dead := in.provider(t, "client.authenticate"), in.provider(t, "client.authenticate")
		dead.kill()
		old := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{}}}, working, dead)
		old.mustLoad(node1)
		old.loaded(working)
		before := old.u.WorkingProviders(t.Context())
		if !slices.Equal(before, []string{working.addr}) {
			t.Fatalf("these providers work: %v", before)
		}
		working.forget()
		next := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{}}}, working, dead)
		next.u.Restore(old.u.State(t.Context()))
		if !next.u.AwaitProviders(t.Context(), before) || len(working.got(hook.ProviderLoaded)) != 1 {
			t.Errorf("the wait ended after %d OnProviderLoaded", len(working.got(hook.ProviderLoaded)))
		}
	})
}

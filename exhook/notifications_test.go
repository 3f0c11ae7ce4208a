package exhook_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func earlyHooks(queue int) *exhook.Hooks {
	return &exhook.Hooks{EarlyAck: []hook.Hook{hook.ClientConnected, hook.MessageDelivered, hook.ClientAuthenticate}, EarlyAckQueue: queue}
}

func TestEarlyAcknowledgedHooksAreAnsweredAtOnceAndDeliveredInOrder(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		hooks := []string{"client.connected", "message.delivered", "client.authenticate"}
		a, b := in.provider(t, hooks...), in.provider(t, hooks...)
		free := make(chan struct{})
		for _, p := range []*provider{a, b} {
			p.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
				if h.hook == hook.MessageDelivered {
					select {
					case <-free:
					case <-ctx.Done():
					}
				}
				return nil, nil
			})
		}
		r := aRig(t, setup{settings: exhook.Settings{Hooks: earlyHooks(0)}}, a, b)
		r.mustLoad(node1)
		r.loaded(a, b)
		for n := range 10 {
			for i := range 5 {
				if reply := r.mustCall(hook.MessageDelivered, fmt.Sprint("c", i), fmt.Sprint(n)); len(reply) != 0 {
					t.Fatalf("%x", reply)
				}
			}
		}
		if reply := r.mustCall(hook.ClientAuthenticate, "c", ""); string(reply) != "\x18\x01" {
			t.Errorf("a deciding hook was answered early: %x", reply)
		}
		testwait.Until(t, "one of each client under way", func() bool {
			return len(a.got(hook.MessageDelivered))+len(b.got(hook.MessageDelivered)) == 5 && r.u.Status().EarlyWaiting == 50
		})
		close(free)
		if err := r.u.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		next := map[string]int{}
		for _, p := range []*provider{a, b} {
			for _, h := range p.got(hook.MessageDelivered) {
				if h.topic != fmt.Sprint(next[h.client]) {
					t.Errorf("%s: %s, want %d", h.client, h.topic, next[h.client])
				}
				next[h.client]++
			}
		}
		for i := range 5 {
			if n := next[fmt.Sprint("c", i)]; n != 10 {
				t.Errorf("%d of client %d", n, i)
			}
		}
		if s := r.hookStatus("message.delivered"); s.EarlyQueued != 50 || s.EarlyDropped != 0 {
			t.Errorf("%+v", s)
		}
	})
}

func TestWhatTheEarlyQueueCannotHoldIsDroppedAndCounted(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		free := make(chan struct{})
		a.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook != hook.ProviderLoaded {
				<-free
			}
			return nil, nil
		})
		r := aRig(t, setup{settings: exhook.Settings{Hooks: earlyHooks(3)}}, a)
		r.mustLoad(node1)
		for i := range 5 {
			r.mustCall(hook.ClientConnected, fmt.Sprint(i), "")
		}
		if s := r.hookStatus("client.connected"); s.EarlyQueued != 3 || s.EarlyDropped != 2 {
			t.Errorf("%+v", s)
		}
		close(free)
		if err := r.u.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n := len(a.got()); n != 3 {
			t.Errorf("%d delivered", n)
		}
	})
}

func TestEarlyAcknowledgedHooksWaitForAProviderThatIsDown(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{settings: exhook.Settings{Hooks: earlyHooks(0)}}, a)
		r.mustLoad(node1)
		a.kill()
		for i := range 10 {
			r.mustCall(hook.ClientConnected, "c", fmt.Sprint(i))
		}
		a.start()
		if err := r.u.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n := len(a.got()); n != 10 {
			t.Errorf("%d delivered", n)
		}
	})
}

func TestWhatIsNotDeliveredAtTheEndIsCounted(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{settings: exhook.Settings{Hooks: earlyHooks(0)}}, a)
		r.mustLoad(node1)
		a.kill()
		for i := range 10 {
			r.mustCall(hook.ClientConnected, fmt.Sprint("c", i%3), "")
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if err := r.u.Drain(ctx); err == nil {
			t.Error("drained")
		}
		r.stop()
		if n := r.hookStatus("client.connected").EarlyDropped; n != 10 {
			t.Errorf("%d counted", n)
		}
	})
}

func TestAProviderThatIsDownHoldsUpNoEarlyNotificationsOfOthers(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "message.delivered")
		r := aRig(t, setup{settings: exhook.Settings{Hooks: earlyHooks(0)}}, a, b)
		r.mustLoad(node1)
		r.loaded(a, b)
		a.kill()
		testwait.Until(t, "lost", func() bool { return !r.status(a.addr).Connected })
		for i := range manyCalls {
			r.mustCall(hook.ClientConnected, fmt.Sprint("c", i), "")
		}
		r.mustCall(hook.MessageDelivered, "another", "")
		testwait.Until(t, "delivered to the one that is there", func() bool { return len(b.got(hook.MessageDelivered)) == 1 })
		a.start()
		if err := r.u.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n := len(a.got()); n != manyCalls {
			t.Errorf("%d delivered to the other", n)
		}
	})
}

func TestASlowProviderGetsEachEarlyNotificationOnce(t *testing.T) {
	for what, server := range map[string]struct {
		threads int
		takes   time.Duration
		most    time.Duration // for 2000 notifications
	}{
		"10 threads, 0.1 s": {10, 100 * time.Millisecond, 25 * time.Second}, // 20 s at best
		"1 thread, 50 ms":   {1, 50 * time.Millisecond, 110 * time.Second},  // 100 s
		"20 threads, 2 s":   {20, 2 * time.Second, 300 * time.Second},       // 200 s
	} {
		t.Run(what, func(t *testing.T) {
			bubble(t, setup{settings: exhook.Settings{Hooks: earlyHooks(0)}}, func(t *testing.T, r *rig, p *provider) {
				threads := make(chan struct{}, server.threads)
				p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
					if h.hook != hook.ProviderLoaded {
						threads <- struct{}{}
						time.Sleep(server.takes)
						<-threads
					}
					return nil, nil
				})
				r.mustLoad(node1)
				const all = 2000
				for i := range all {
					r.mustCall(hook.ClientConnected, fmt.Sprint(i), "")
				}
				began := time.Now()
				if err := r.u.Drain(t.Context()); err != nil {
					t.Fatal(err)
				}
				between(t, "delivered", time.Since(began), 0, server.most)
				times := map[string]int{}
				for _, h := range p.got(hook.ClientConnected) {
					times[h.client]++
				}
				if n := len(p.got(hook.ClientConnected)); len(times) != all || n != all {
					t.Errorf("%d of %d were delivered, in %d calls", len(times), all, n)
				}
				if s := r.hookStatus("client.connected"); s.EarlyDropped != 0 {
					t.Errorf("dropped: %v", s.EarlyDropped)
				}
			}, "client.connected")
		})
	}
}

package exhook_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// after responds to hooks after a delay.
func after(d time.Duration, reply string, err error) func(context.Context, received, []byte) ([]byte, error) {
	return func(ctx context.Context, h received, _ []byte) ([]byte, error) {
		if h.hook == hook.ProviderLoaded {
			return nil, nil
		}
		select {
		case <-time.After(d):
			return []byte(reply), err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func TestAWrongAnswerIsNotPassedOnWhileASecondProviderIsAsked(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		wrong, right := aProviderIn(t, in, "a", "client.authorize"), aProviderIn(t, in, "b", "client.authorize")
		wrong.answers(after(400*time.Millisecond, "\xff", nil))
		right.answers(after(800*time.Millisecond, "\x08\x02\x18\x01", nil))
		for _, client := range []string{"c1", "c2", "c3", "c4"} { // whichever is asked first
			// An upstream that knows how slow the second provider is would not ask it so early.
			r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{HedgeAfter: 100 * time.Millisecond}}}, wrong, right)
			r.mustLoad(node1)
			r.loaded(wrong, right)
			if reply := r.mustCall(hook.ClientAuthorize, client, ""); string(reply) != "\x08\x02\x18\x01" {
				t.Errorf("EMQX got %x", reply)
			}
		}
	})
}

func TestACallWhoseTwoProvidersFailWaitsOnceForTheThird(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b, c := aProviderIn(t, in, "a", "client.authorize"), aProviderIn(t, in, "b", "client.authorize"), aProviderIn(t, in, "c", "client.authorize")
		a.answers(after(200*time.Millisecond, "", grpcstatus.Error(codes.Unavailable, "not now")))
		b.answers(after(200*time.Millisecond, "", grpcstatus.Error(codes.Unavailable, "not now")))
		r := aRig(t, setup{settings: exhook.Settings{Retries: 5, Hooks: &exhook.Hooks{HedgeAfter: 50 * time.Millisecond}}}, a, b, c)
		r.mustLoad(node1)
		r.loaded(a, b, c)
		c.kill()
		synctest.Wait()
		back := make(chan struct{})
		go func() {
			defer close(back)
			time.Sleep(500 * time.Millisecond)
			c.start()
		}()
		r.mustCall(hook.ClientAuthorize, "client", "")
		<-back
		if x, y, z := len(a.got()), len(b.got()), len(c.got()); x != 1 || y != 1 || z != 1 {
			t.Errorf("%d, %d and %d calls, want one each", x, y, z)
		}
		time.Sleep(2 * time.Second) // Status is up to a second old
		if n := r.u.Status().Waiting; n != 0 {
			t.Errorf("%d wait", n)
		}
	})
}

func TestASlowProviderIsHedged(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.authenticate"), in.provider(t, "client.authenticate")
		var first atomic.Bool
		for _, p := range []*provider{a, b} {
			p.answers(func(ctx context.Context, h received, q []byte) ([]byte, error) {
				if h.hook != hook.ProviderLoaded && first.Swap(false) {
					return hang(ctx, h, q)
				}
				return nil, nil
			})
		}
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{HedgeAfter: 50 * time.Millisecond}}}, a, b)
		r.mustLoad(node1)
		first.Store(true)
		if reply := r.mustCall(hook.ClientAuthenticate, "c", ""); string(reply) != "\x18\x01" || len(a.got()) != 1 || len(b.got()) != 1 {
			t.Errorf("%x; %d calls at a, %d at b", reply, len(a.got()), len(b.got()))
		}
		testwait.Until(t, "nothing in flight", func() bool { return r.status(a.addr).InFlight+r.status(b.addr).InFlight == 0 })
	})
}

func TestAProviderThatIsAskedSecondIsNotBlamedForFinishingSecond(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.authenticate"), in.provider(t, "client.authenticate")
		a.answers(after(time.Second, "\x18\x01", nil))
		b.answers(after(time.Second, "\x18\x01", nil))
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{HedgeAfter: 200 * time.Millisecond}}}, a, b)
		r.mustLoad(node1)
		r.loaded(a, b)
		r.mustCall(hook.ClientAuthenticate, "c", "")
		for _, p := range []*provider{a, b} {
			testwait.Until(t, "the status shows the ended call", func() bool {
				status := r.status(p.addr)
				return status.Calls == 1 && status.InFlight == 0
			})
			if n := r.status(p.addr).Failures; n != 0 {
				t.Errorf("%s has %d failures", p.addr, n)
			}
		}
	})
}

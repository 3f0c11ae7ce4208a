package exhook_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// manyCalls are more than are tried in one turn of the event loop when none of them can be sent.
const manyCalls = 512

// gate is a provider that responds only to deciding hooks until it is opened.
func gate(t *testing.T, in *pipes) (*provider, chan struct{}) {
	p := in.provider(t, "message.delivered", "message.publish", "client.authenticate")
	open := make(chan struct{})
	p.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
		if h.hook == hook.MessageDelivered || h.hook == hook.MessagePublish {
			select {
			case <-open:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		return nil, nil
	})
	return p, open
}

func TestAFloodOfMessagesDoesNotStarveAuthenticate(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, open := gate(t, in)
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{Limits: exhook.Limits{Publish: 5, Notifying: 5}}}}, a)
		r.mustLoad(node1)
		var flood sync.WaitGroup
		for i := range 20 {
			flood.Go(func() {
				if _, err := r.call(hook.MessageDelivered, fmt.Sprint(i), "t"); err != nil {
					t.Error(err)
				}
			})
			flood.Go(func() {
				if _, err := r.call(hook.MessagePublish, fmt.Sprint(i), "t"); err != nil {
					t.Error(err)
				}
			})
		}
		const inFlight = 10
		testwait.Until(t, "as many as may be", func() bool { return r.status(a.addr).InFlight == inFlight && r.u.Status().Waiting == 40-inFlight })
		for i := range 20 {
			r.mustCall(hook.ClientAuthenticate, fmt.Sprint(i), "")
		}
		if n := len(a.got(hook.MessageDelivered, hook.MessagePublish)); n != inFlight {
			t.Errorf("%d messages at the provider, want %d", n, inFlight)
		}
		close(open)
		flood.Wait()
		if n := len(a.got(hook.MessageDelivered, hook.MessagePublish)); n != 40 {
			t.Errorf("%d messages at the provider", n)
		}
	})
}

func TestCallsThatFindNoPlaceToWaitAreAnsweredAndTheOthersAtTheirDeadline(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, open := gate(t, in)
		defer close(open)
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{Limits: exhook.Limits{Notifying: 1, Waiting: 2}}}}, a)
		r.mustLoad(node1)
		path := hook.Method{Version: hook.V2, Hook: hook.MessageDelivered}.Path()
		results := make(chan error)
		for i := range 5 {
			go func() {
				_, err := r.invokeIn(4*time.Second, path, request(hook.MessageDelivered, fmt.Sprint(i), "t", node1))
				results <- err
			}()
		}
		for range 2 {
			wantCode(t, <-results, codes.Unavailable)
		}
		for range 3 {
			wantCode(t, <-results, codes.DeadlineExceeded)
		}
		testwait.Until(t, "nothing waits", func() bool { return r.u.Status().Waiting == 0 && r.status(a.addr).InFlight == 0 })
	})
}

func TestAProviderThatIsFullHoldsUpNoCallsForOthers(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		full, other := aProviderIn(t, in, "a", "client.connected"), aProviderIn(t, in, "b", "message.delivered")
		full.answers(hang)
		other.answers(after(100*time.Millisecond, "", nil))
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{Limits: exhook.Limits{Notifying: 1}}}}, full, other)
		r.mustLoad(node1)
		r.loaded(full, other)
		var calls sync.WaitGroup
		for i := range manyCalls {
			calls.Go(func() { r.call(hook.ClientConnected, fmt.Sprint("c", i), "") })
		}
		synctest.Wait()
		for i := range 4 {
			calls.Go(func() {
				if _, err := r.call(hook.MessageDelivered, fmt.Sprint("d", i), ""); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
	})
}

func TestAMessageOverTheLimitIsAnsweredAsConfiguredAndALargerLimitLetsItPass(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "message.publish", "message.delivered", "client.connected")
		a.options = []grpc.ServerOption{grpc.MaxRecvMsgSize(64 << 20)}
		a.kill()
		a.start()
		hooks := func(size int) exhook.Settings {
			return exhook.Settings{Hooks: &exhook.Hooks{
				MaxMessage: size, OnFailure: map[hook.Hook]hook.Fallback{hook.MessagePublish: hook.Deny}, EarlyAck: []hook.Hook{hook.MessageDelivered},
			}}
		}
		r := aRig(t, setup{settings: hooks(0)}, a)
		r.mustLoad(node1)
		large := slices.Concat(text(1, string(slices.Concat(text(1, node1), text(4, "c"), text(5, "a/b"), text(6, string(make([]byte, 5<<20)))))), text(2, string(text(1, node1))))
		path := hook.Method{Version: hook.V2, Hook: hook.MessagePublish}.Path()

		reply, err := r.invoke(path, large)
		if err != nil || !strings.Contains(string(reply), "allow_publish") || !strings.Contains(string(reply), "a/b") || len(a.got()) != 0 {
			t.Fatalf("%q, %v; the provider got %v", reply, err, a.got())
		}
		if s := r.hookStatus("message.publish"); s.Fallbacks != 1 {
			t.Errorf("%+v", s.Fallbacks)
		}
		testwait.Until(t, "a word in the log", func() bool { return strings.Contains(r.log.String(), "max_message_size=4194304") })

		t.Log("EMQX 4.3 would publish what is denied, without its payload")
		_, err = r.invoke(hook.Method{Version: hook.V1, Hook: hook.MessagePublish}.Path(), large)
		wantCode(t, err, codes.Unavailable)

		t.Log("a notification that is answered early")
		delivered := slices.Concat(text(1, string(text(2, "c"))), text(2, string(text(6, string(make([]byte, 5<<20))))))
		if reply, err := r.invoke(hook.Method{Version: hook.V2, Hook: hook.MessageDelivered}.Path(), delivered); err != nil || len(reply) != 0 {
			t.Errorf("%q, %v", reply, err)
		}
		if s := r.hookStatus("message.delivered"); s.EarlyDropped != 1 {
			t.Errorf("%+v", s.EarlyDropped)
		}

		larger := hooks(8 << 20)
		larger.Dial = r.dialProvider
		r.configure(larger)
		testwait.Until(t, "the provider asked", func() bool {
			reply, err := r.invoke(path, large)
			return err == nil && string(reply) == "\x08\x01" && len(a.got(hook.MessagePublish)) == 1
		})
	})
}

// An empty success would tell EMQX to continue with its other checks, so a client could skip the password check by sending a huge password.
func TestALoginOverTheLimitFailsOrIsDenied(t *testing.T) {
	const limit = 4 << 10
	login := hook.Method{Version: hook.V2, Hook: hook.ClientAuthenticate}.Path()
	oversized := text(1, string(slices.Concat(text(1, node1), text(2, "c"), text(4, strings.Repeat("x", 2*limit)))))
	callWith := func(t *testing.T, in *pipes, onFailure map[hook.Hook]hook.Fallback) ([]byte, error) {
		a := in.provider(t, "client.authenticate")
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{MaxMessage: limit, OnFailure: onFailure}}}, a)
		r.mustLoad(node1)
		reply, err := r.invoke(login, oversized)
		if got := a.got(hook.ClientAuthenticate); len(got) != 0 {
			t.Errorf("the hook server got %v", got)
		}
		return reply, err
	}
	t.Run("by default the call fails, so that EMQX applies its failed_action", func(t *testing.T) {
		simulate(t, func(t *testing.T, in *pipes) {
			_, err := callWith(t, in, nil)
			wantCode(t, err, codes.Unavailable)
		})
	})
	t.Run("with on_failure deny the login is refused", func(t *testing.T) {
		simulate(t, func(t *testing.T, in *pipes) {
			reply, err := callWith(t, in, map[hook.Hook]hook.Fallback{hook.ClientAuthenticate: hook.Deny})
			denial, _ := hook.AppendFallback(nil, hook.ClientAuthenticate, hook.Deny, oversized, false)
			if err != nil || len(reply) == 0 || !slices.Equal(reply, denial) {
				t.Errorf("got %x and %v, want the denial %x", reply, err, denial)
			}
		})
	})
}

func TestCallsWaitWhileAnEndpointHasItsMaxConnections(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		const limit, count = 2, 6
		a, open := gate(t, in)
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{}}}, a)
		r.mustLoad(node1)
		r.pool.Update([]balancer.Endpoint{{Addr: a.addr, MaxConnections: limit}})
		var calls sync.WaitGroup
		for i := range count {
			calls.Go(func() {
				if _, err := r.call(hook.MessagePublish, fmt.Sprint(i), "t"); err != nil {
					t.Error(err)
				}
			})
		}
		testwait.Until(t, "the calls over the limit wait", func() bool {
			return r.status(a.addr).InFlight == limit && r.u.Status().Waiting == count-limit
		})
		close(open)
		calls.Wait()
	})
}

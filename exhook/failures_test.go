package exhook_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// A hook that only a provider registered that is down is a failure, not a lack of interest.
func TestTheHooksOfAProviderThatIsDownAreFailuresAndNotNeutral(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.authorize")
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{OnFailure: map[hook.Hook]hook.Fallback{hook.ClientAuthorize: hook.Deny}}}}, a, b)
		r.mustLoad(node1)
		if reply := r.mustCall(hook.ClientAuthorize, "c", ""); string(reply) != "\x18\x01" {
			t.Fatalf("%x", reply)
		}
		b.kill()
		if reply := r.mustCall(hook.ClientAuthorize, "c", ""); string(reply) != "\x08\x02\x18\x00" {
			t.Fatalf("%x, want a denial", reply)
		}
		if n := r.hookStatus("client.authorize").Fallbacks; n != 1 {
			t.Errorf("%d fallbacks", n)
		}
		r.mustCall(hook.ClientConnected, "c", "")
	})
}

func TestWhatNoProviderAnswersIsAnsweredAsConfigured(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		fallbacks := map[hook.Hook]hook.Fallback{
			hook.ClientAuthenticate: hook.Allow, hook.ClientAuthorize: hook.Ignore, hook.MessagePublish: hook.Deny, hook.ClientConnected: hook.Ignore,
		}
		a := in.provider(t, "client.authenticate", "client.authorize", "message.publish", "client.connected", "client.connect")
		a.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook == hook.ProviderLoaded {
				return nil, nil
			}
			return nil, grpcstatus.Error(codes.Internal, "the database is down")
		})
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{OnFailure: fallbacks}}}, a)
		r.mustLoad(node1)
		for h, want := range map[hook.Hook]string{hook.ClientAuthenticate: "\x18\x01", hook.ClientAuthorize: "\x08\x01", hook.ClientConnected: ""} {
			if reply := r.mustCall(h, "c", ""); string(reply) != want {
				t.Errorf("%v: %x", h, reply)
			}
		}
		if reply := r.mustCall(hook.MessagePublish, "c", "t"); !bytes.Contains(reply, []byte("allow_publish\x12\x05false")) {
			t.Errorf("message.publish: %x", reply)
		}
		_, err := r.call(hook.ClientConnect, "c", "")
		wantCode(t, err, codes.Unavailable)
	})
}

func TestAHungProviderCostsNoMoreThanTheDeadline(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.authenticate", "message.publish", "client.connected")
		a.answers(hang)
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{OnFailure: map[hook.Hook]hook.Fallback{hook.ClientAuthenticate: hook.Deny}}}}, a)
		r.mustLoad(node1)
		reply, err := r.invokeIn(3*time.Second, hook.Method{Version: hook.V2, Hook: hook.ClientAuthenticate}.Path(), request(hook.ClientAuthenticate, "c", "", node1))
		if err != nil || string(reply) != "\x08\x02\x18\x00" {
			t.Errorf("%x, %v", reply, err)
		}
		_, err = r.invokeIn(3*time.Second, hook.Method{Version: hook.V2, Hook: hook.ClientConnected}.Path(), request(hook.ClientConnected, "c", "", node1))
		wantCode(t, err, codes.DeadlineExceeded)
	})
}

func TestTheTimeoutOfAnUpstreamIsKept(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		a.answers(hang)
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{Timeout: 2 * time.Second}}}, a)
		r.mustLoad(node1)
		_, err := r.call(hook.ClientConnected, "c", "")
		if wantCode(t, err, codes.DeadlineExceeded); !strings.Contains(err.Error(), "the upstream's timeout") {
			t.Error(err)
		}
	})
}

// hang answers OnProviderLoaded only.
func hang(ctx context.Context, h received, _ []byte) ([]byte, error) {
	if h.hook == hook.ProviderLoaded {
		return nil, nil
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestAuthenticateIsTriedAgainWhereAProviderRefusesAndPublishIsNot(t *testing.T) {
	for _, code := range []codes.Code{codes.Unavailable, codes.ResourceExhausted} {
		t.Run(code.String(), func(t *testing.T) { simulate(t, func(t *testing.T, in *pipes) { triedAgainAfter(t, in, code) }) })
	}
}

func triedAgainAfter(t *testing.T, in *pipes, code codes.Code) {
	hooks := []string{"client.authenticate", "message.publish"}
	a, b := in.provider(t, hooks...), in.provider(t, hooks...)
	var failing atomic.Bool
	for _, p := range []*provider{a, b} {
		p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook != hook.ProviderLoaded && failing.Swap(false) {
				return nil, grpcstatus.Error(code, "not now")
			}
			return nil, nil
		})
	}
	r := aRig(t, setup{settings: exhook.Settings{Retries: 1}}, a, b)
	r.mustLoad(node1)
	failing.Store(true)
	if reply := r.mustCall(hook.ClientAuthenticate, "c", ""); string(reply) != "\x18\x01" || len(a.got()) != 1 || len(b.got()) != 1 {
		t.Errorf("%x; %d calls at a, %d at b", reply, len(a.got()), len(b.got()))
	}
	failing.Store(true)
	_, err := r.call(hook.MessagePublish, "c", "t")
	wantCode(t, err, codes.Unavailable) // as for any failure
	if n := len(a.got()) + len(b.got()); n != 3 {
		t.Errorf("%d calls, want 3", n)
	}
}

func TestAProviderThatFailedACallIsNotAskedAgainForIt(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.authenticate")
		a.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook == hook.ProviderLoaded {
				return nil, nil
			}
			return nil, grpcstatus.Error(codes.Unavailable, "not now")
		})
		r := aRig(t, setup{settings: exhook.Settings{Retries: 3}}, a)
		r.mustLoad(node1)
		_, err := r.call(hook.ClientAuthenticate, "c", "")
		if wantCode(t, err, codes.Unavailable); len(a.got()) != 1 || !strings.Contains(err.Error(), "not now") {
			t.Errorf("%d calls, %v", len(a.got()), err)
		}
	})
}

func TestAnAnswerThatEMQXCouldNotActOnIsAFailure(t *testing.T) {
	for what, answer := range map[string]string{"garbage": "\xff\xff", "an unknown type": "\x08\x07\x18\x01"} {
		t.Run(what, func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				a, b := in.provider(t, "client.authenticate"), in.provider(t, "client.authenticate")
				var first atomic.Bool
				for _, p := range []*provider{a, b} {
					p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
						if h.hook != hook.ProviderLoaded && first.Swap(false) {
							return []byte(answer), nil
						}
						return nil, nil
					})
				}
				r := aRig(t, setup{settings: exhook.Settings{Retries: 1}}, a, b)
				r.mustLoad(node1)
				first.Store(true)
				if reply := r.mustCall(hook.ClientAuthenticate, "c", ""); string(reply) != "\x18\x01" {
					t.Errorf("%x", reply)
				}
				first.Store(true)
				r.configure(exhook.Settings{Dial: noDial, Hooks: &exhook.Hooks{}})
				_, err := r.call(hook.ClientAuthenticate, "c", "")
				if wantCode(t, err, codes.Unavailable); !strings.Contains(err.Error(), "the provider's answer is wrong") {
					t.Error(err)
				}
			})
		})
	}
}

// EMQX takes such an answer for IGNORE, and logs a warning.
func TestAnAnswerWithoutAValueReachesEMQXWithAWarning(t *testing.T) {
	for what, answer := range map[string]string{"empty": "", "no value": "\x08\x02", "a message for a bool": "\x22\x00"} {
		t.Run(what, func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				a := in.provider(t, "client.authenticate", "client.authorize")
				a.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
					if h.hook == hook.ProviderLoaded {
						return nil, nil
					}
					return []byte(answer), nil
				})
				r := aRig(t, setup{}, a)
				r.mustLoad(node1)
				for range 4 { // more than would take a failing provider out of use
					for _, h := range []hook.Hook{hook.ClientAuthenticate, hook.ClientAuthorize} {
						if reply := r.mustCall(h, "c", ""); string(reply) != answer {
							t.Errorf("%v: %x", h, reply)
						}
					}
				}
				r.stop()
				if n := strings.Count(r.log.String(), "without a value"); n != 2 {
					t.Errorf("%d warnings for two hooks", n)
				}
				if s := r.status(a.addr); s.Failures != 0 {
					t.Errorf("%+v", s)
				}
			})
		})
	}
}

func TestTheStatusAndTheLogHaveAProvidersErrorText(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		for _, code := range []codes.Code{codes.Unavailable, codes.Unknown, codes.InvalidArgument} {
			a := in.provider(t, "client.authenticate", "client.connected")
			a.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
				if h.hook == hook.ProviderLoaded {
					return nil, nil
				}
				return nil, grpcstatus.Error(code, "no table users\nin the "+strings.Repeat("x", 5000))
			})
			r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{EarlyAck: []hook.Hook{hook.ClientConnected}}}}, a)
			r.mustLoad(node1)
			for method, h := range map[string]hook.Hook{"OnClientAuthenticate": hook.ClientAuthenticate, "OnClientConnected": hook.ClientConnected} {
				r.call(h, "c", "")
				want := method + ": " + code.String() + ", no table users in the xxx"
				testwait.Until(t, want, func() bool { return strings.HasPrefix(r.status(a.addr).LastError, want) })
				if n := len(r.status(a.addr).LastError); n > 300 {
					t.Errorf("%d bytes of text", n)
				}
			}
			testwait.Until(t, "a line", func() bool { return strings.Contains(r.log.String(), "no table users in the") })
		}
	})
}

func noDial(context.Context, string) (net.Conn, error) { return nil, fmt.Errorf("not now") }

func TestAProvidersOwnStatusReachesEMQXAndIsNoFailure(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.authenticate")
		a.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook == hook.ProviderLoaded {
				return nil, nil
			}
			return nil, grpcstatus.Error(codes.InvalidArgument, "no such thing")
		})
		r := aRig(t, setup{settings: exhook.Settings{Retries: 1, Hooks: &exhook.Hooks{OnFailure: map[hook.Hook]hook.Fallback{hook.ClientAuthenticate: hook.Allow}}}}, a)
		r.mustLoad(node1)
		_, err := r.call(hook.ClientAuthenticate, "c", "")
		if wantCode(t, err, codes.InvalidArgument); !strings.Contains(err.Error(), "no such thing") {
			t.Error(err)
		}
		if s := r.pool.Status().Endpoints[0]; s.FailuresTotal != 0 {
			t.Errorf("%+v", s)
		}
	})
}

func TestCallsInFlightAtALostProviderEndAtOnceAndAuthenticateGoesOn(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		hooks := []string{"client.authenticate", "client.connected"}
		a, b := in.provider(t, hooks...), in.provider(t, hooks...)
		r := aRig(t, setup{settings: exhook.Settings{Retries: 1}}, a, b)
		r.mustLoad(node1)
		r.loaded(a, b)
		r.mustCall(hook.ClientConnected, "c", "")
		its, other := a, b
		if len(b.got()) > 0 {
			its, other = b, a
		}
		its.answers(hang)
		type result struct {
			reply []byte
			err   error
		}
		results := map[hook.Hook]chan result{hook.ClientAuthenticate: make(chan result), hook.ClientConnected: make(chan result)}
		for h, to := range results {
			go func() {
				reply, err := r.call(h, "c", "")
				to <- result{reply, err}
			}()
		}
		testwait.Until(t, "both in flight", func() bool { return len(its.got()) == 3 })
		began := time.Now()
		its.kill()
		if got := <-results[hook.ClientAuthenticate]; got.err != nil || string(got.reply) != "\x18\x01" || len(other.got()) != 1 {
			t.Errorf("authenticate: %x, %v", got.reply, got.err)
		}
		got := <-results[hook.ClientConnected]
		if wantCode(t, got.err, codes.Unavailable); time.Since(began) > 0 {
			t.Error("it took", time.Since(began))
		}
	})
}

func TestAFailingProviderIsEjectedAndComesBack(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.connected")
		var failing atomic.Bool
		failing.Store(true)
		b.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook != hook.ProviderLoaded && failing.Load() {
				return nil, grpcstatus.Error(codes.Unavailable, "overloaded")
			}
			return nil, nil
		})
		r := aRig(t, setup{pool: balancer.Options{Policy: balancer.RoundRobin, MaxFails: 3, FailTimeout: time.Second}}, a, b)
		r.mustLoad(node1)
		r.loaded(a, b)
		failed := 0
		for range 100 {
			if _, err := r.call(hook.ClientConnected, "c", ""); err != nil {
				failed++
			}
		}
		if failed < 3 || failed > 10 {
			t.Errorf("%d of 100 calls failed", failed)
		}
		if s := r.pool.Status().Endpoints[1]; s.Up || !strings.Contains(s.Reason, "Unavailable, overloaded") {
			t.Errorf("%+v", s)
		}
		failing.Store(false)
		testwait.Until(t, "back", func() bool {
			r.call(hook.ClientConnected, "c", "")
			return r.pool.Status().Endpoints[1].Up
		})
	})
}

// A single request that a provider cannot handle must not eject it.
func TestErrorsAmongGoodAnswersDoNotEject(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.authenticate"), in.provider(t, "client.authenticate")
		for _, p := range []*provider{a, b} {
			p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
				if strings.HasPrefix(h.client, "poison") {
					return nil, grpcstatus.Error(codes.Unknown, "panic")
				}
				return nil, nil
			})
		}
		r := aRig(t, setup{pool: balancer.Options{Policy: balancer.RoundRobin, MaxFails: 1, FailTimeout: time.Minute}}, a, b)
		r.mustLoad(node1)
		for range 10 {
			r.call(hook.ClientAuthenticate, "poison", "")
			r.mustCall(hook.ClientAuthenticate, "c", "")
			r.mustCall(hook.ClientAuthenticate, "d", "")
		}
		for range 20 { // The device keeps trying while no other one connects.
			r.call(hook.ClientAuthenticate, "poison", "")
		}
		for _, s := range r.pool.Status().Endpoints {
			if !s.Up {
				t.Errorf("%+v", s)
			}
		}
		for i := range 20 {
			r.call(hook.ClientAuthenticate, fmt.Sprint("poison", i), "")
		}
		if s := r.pool.Status().Endpoints; s[0].Up && s[1].Up {
			t.Error("both are up though all calls fail")
		}
	})
}

func TestTheOnlyProviderOfAHookIsUsedThoughEjected(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.authenticate")
		r := aRig(t, setup{pool: balancer.Options{MaxFails: 1, FailTimeout: time.Hour}}, a, b)
		r.mustLoad(node1)
		l, _ := r.pool.Take(r.pool.Members()[1].ID)
		l.Done(balancer.Refused)
		for range 3 {
			r.mustCall(hook.ClientAuthenticate, "c", "")
		}
	})
}

func TestAnAnswerThatIsCompressedIsAFailure(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		a.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook == hook.ProviderLoaded {
				return nil, nil
			}
			if err := grpc.SetSendCompressor(ctx, gzip.Name); err != nil {
				t.Error(err)
			}
			return []byte("\x0a\x00"), nil
		})
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		q, reply := request(hook.ClientConnected, "c", "", node1), []byte(nil)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		err := r.conn.Invoke(ctx, hook.Method{Version: hook.V2, Hook: hook.ClientConnected}.Path(), &q, &reply)
		if wantCode(t, err, codes.Unavailable); !strings.Contains(err.Error(), "compressed") {
			t.Error(err)
		}
	})
}

func TestHugeErrorTextsOfOneClientEndNoOtherCallAndEjectNoServer(t *testing.T) {
	bubble(t, setup{general: true}, func(t *testing.T, r *rig, p *provider) {
		finish := make(chan struct{})
		p.answers(func(_ context.Context, h received, request []byte) ([]byte, error) {
			if h.path == "/shop.Stock/Watch" {
				<-finish
				return nil, nil
			}
			return nil, grpcstatus.Error(codes.InvalidArgument, string(request))
		})
		watched := make(chan error)
		go func() {
			_, err := r.invoke("/shop.Stock/Watch", []byte("stock"))
			watched <- err
		}()
		synctest.Wait()
		for range 5 {
			_, err := r.invoke("/shop.Stock/Put", bytes.Repeat([]byte("x"), 70_000))
			wantCode(t, err, codes.InvalidArgument)
		}
		_, err := r.invoke("/shop.Stock/Put", bytes.Repeat([]byte("x"), 2<<20)) // The server obeys the limit that mqedge has announced.
		wantCode(t, err, codes.Internal)
		close(finish)
		wantCode(t, <-watched, codes.OK)
		if !r.pool.InUse(r.pool.Members()[0].ID) {
			t.Error("the server was ejected")
		}
	})
}

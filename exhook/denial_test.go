package exhook_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// deniesEverything lets the provider respond like another gRPC service, or like a proxy without a route.
func (p *provider) deniesEverything() *provider {
	p.answers(func(context.Context, received, []byte) ([]byte, error) {
		return nil, grpcstatus.Error(codes.Unimplemented, "unknown service")
	})
	return p
}

func TestAProviderThatDeniesEveryVersionIsAskedAgain(t *testing.T) {
	for name, c := range map[string]struct{ node, callAs, server hook.Version }{
		"same version":  {hook.V2, 0, hook.V2},
		"other version": {hook.V2, 0, hook.V3},
		"call_as":       {hook.V2, hook.V3, hook.V3},
		"v1":            {hook.V1, 0, hook.V1},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				events, passwords := in.provider(t, "client.connected"), in.provider(t, "client.authenticate").deniesEverything()
				settings := withHooks("client.authenticate")
				settings.Hooks.CallAs = c.callAs
				r := aRig(t, setup{settings: settings}, events, passwords)
				r.wantTold(c.node, "[client.connected client.authenticate]")
				for range 2 { // Its hooks are unknown the first time, and known the second.
					time.Sleep(time.Minute)
					_, err := r.callFrom(c.node, hook.ClientAuthenticate, "c")
					wantCode(t, err, codes.Unavailable)

					passwords.speaks(c.server)
					time.Sleep(31 * time.Second)
					r.wantLoginsChecked(c.node)

					passwords.kill()
					passwords.deniesEverything().start()
				}
			})
		})
	}
}

// A stored state file may lack the hooks of a provider that had no route when the file was written.
func TestAProviderThatDeniesEveryVersionMayOwnHooksThatTheSavedStateLacks(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		events, passwords := in.provider(t, "client.connected"), in.provider(t, "client.authenticate").deniesEverything()
		previous := aRig(t, setup{}, events)
		previous.mustLoad(node1)
		for _, pool := range [][]*provider{{passwords}, {events, passwords}} {
			r := aRig(t, setup{state: previous.u.State(t.Context())}, pool...)
			testwait.Until(t, "the denial", func() bool { return r.status(passwords.addr).LacksService })
			if reply, err := r.call(hook.ClientAuthenticate, "c", ""); grpcstatus.Code(err) != codes.Unavailable {
				t.Errorf("with %d providers, a login got %x, %v, want UNAVAILABLE", len(pool), reply, err)
			}
		}
	})
}

func TestAServerWithoutExHookDelaysNoLoginAndNoUpgrade(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		good, stranger := in.provider(t, "client.authenticate"), in.provider(t).deniesEverything()
		r := aRig(t, setup{}, good, stranger)
		r.mustLoad(node1)
		for i := range 600 {
			began := time.Now()
			r.mustCall(hook.ClientAuthenticate, fmt.Sprint(i), "")
			between(t, "answered", time.Since(began), 0, time.Millisecond)
			time.Sleep(100 * time.Millisecond)
		}
		if got := len(good.got(hook.ClientAuthenticate)); got != 600 {
			t.Errorf("the hook server got %d of 600 logins", got)
		}
		if o := r.u.Observations(); len(o) != 1 || o[0].Missing {
			t.Errorf("the observations are %+v, want one node with hooks", o)
		}
		if s := r.status(stranger.addr); !s.LacksService {
			t.Errorf("the status %+v does not show the missing service", s)
		}
		if got := strings.Count(r.log.String(), "does not support the ExHook protocol"); got != 1 {
			t.Errorf("the server was logged %d times, want once", got)
		}

		next := aRig(t, setup{state: r.u.State(t.Context())}, good, stranger)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if !next.u.AwaitProviders(ctx, []string{good.addr, stranger.addr}) {
			t.Error("the next process waits for the server without ExHook")
		}
	})
}

func TestProvidersForEMQX4And5ShareAPool(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		older, newer := in.provider(t, "client.authenticate").speaks(hook.V1), in.provider(t, "client.authenticate").speaks(hook.V2)
		r := aRig(t, setup{settings: withHooks("client.authenticate")}, older, newer)
		for _, v := range []hook.Version{hook.V1, hook.V2} {
			r.wantTold(v, "[client.authenticate]")
			r.wantLoginsChecked(v)
			time.Sleep(time.Minute)
			if got := r.node(nodeOf(v)).Hooks; got != exhook.HooksLoaded {
				t.Errorf("the hooks of the node with %v are %s, want loaded", v, got)
			}
		}
	})
}

// The first node's earlier answer does not show that the provider lacks the second node's version.
func TestANodeThatStartsWhileTheOnlyProviderHasNoRouteIsServedSoonAfterItsReturn(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		passwords := in.provider(t, "client.authenticate")
		r := aRig(t, setup{settings: withHooks("client.authenticate")}, passwords)
		r.wantTold(hook.V2, "[client.authenticate]")
		passwords.deniesEverything()
		r.wantTold(hook.V3, "[client.authenticate]")
		time.Sleep(70 * time.Second)
		passwords.speaks(hook.V2)
		time.Sleep(2 * time.Second)
		r.wantLoginsChecked(hook.V3)
	})
}

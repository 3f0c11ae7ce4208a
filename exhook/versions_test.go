package exhook_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// speaks lets the provider implement only one version, and refuse every login.
func (p *provider) speaks(v hook.Version) *provider {
	p.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
		}
		return respondIn(v, h)
	})
	return p
}

func respondIn(v hook.Version, h received) ([]byte, error) {
	switch {
	case !strings.Contains(h.path, v.String()):
		return nil, grpcstatus.Error(codes.Unimplemented, "unknown service")
	case h.hook == hook.ClientAuthenticate:
		return []byte(rejected), nil
	}
	return nil, nil
}

func (p *provider) awaitCall(m hook.Method) {
	p.t.Helper()
	testwait.Until(p.t, m.Path(), func() bool {
		return slices.ContainsFunc(p.got(m.Hook), func(h received) bool { return h.path == m.Path() })
	})
}

func nodeOf(v hook.Version) string { return "emqx@" + v.String() }

func (r *rig) callFrom(v hook.Version, h hook.Hook, client string) ([]byte, error) {
	return r.invoke(hook.Method{Version: v, Hook: h}.Path(), request(h, client, "", nodeOf(v)))
}

func (r *rig) wantTold(v hook.Version, want string) {
	r.t.Helper()
	if got := r.loadRelease(v, nodeOf(v), "6.3.0"); got != want {
		r.t.Fatalf("the node with %v is told %s, want %s", v, got, want)
	}
}

// wantLoginsChecked fails unless a provider decides about each of some logins.
func (r *rig) wantLoginsChecked(v hook.Version) {
	r.t.Helper()
	for i := range 10 {
		if reply, err := r.callFrom(v, hook.ClientAuthenticate, fmt.Sprint(i)); err != nil || string(reply) != rejected {
			r.t.Errorf("a login in %v got %x, %v", v, reply, err)
		}
	}
}

func inBothDirections(t *testing.T, test func(t *testing.T, in *pipes, own, other hook.Version)) {
	for _, v := range []hook.Version{hook.V2, hook.V3} {
		t.Run(v.String(), func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) { test(t, in, v, v.Compatible()) })
		})
	}
}

func TestVersionIsNegotiatedForEveryKindOfCallThoughAProviderIsDown(t *testing.T) {
	inBothDirections(t, func(t *testing.T, in *pipes, own, other hook.Version) {
		a := in.provider(t, "client.connected", "client.authenticate", "message.ingress").speaks(other)
		r := aRigAt(t, setup{in: in, settings: exhook.Settings{Hooks: &exhook.Hooks{EarlyAck: []hook.Hook{hook.ClientConnected}}}}, a.addr, nobody)
		r.wantTold(own, "[client.connected client.authenticate]")
		r.wantLoginsChecked(own)
		testwait.Until(t, "the version in the status", func() bool { return r.node(nodeOf(own)).CalledAs == other.String() })
		if s := r.status(a.addr); !s.Loaded || s.Reason != "" || s.Hooks[0] != other.String()+" client.connected" {
			t.Errorf("the provider's status is %+v", s)
		}
		for _, h := range []hook.Hook{hook.ClientConnected, hook.ProviderUnloaded} {
			r.callFrom(own, h, "c")
			a.awaitCall(hook.Method{Version: other, Hook: h})
		}
	})
}

func TestAPoolWithBothVersionsConvertsOnlyDuringAnOutage(t *testing.T) {
	inBothDirections(t, func(t *testing.T, in *pipes, own, other hook.Version) {
		a, b := in.provider(t, "client.authenticate").speaks(own), in.provider(t, "client.connected", "client.authenticate").speaks(other)
		r := aRig(t, setup{settings: exhook.Settings{Retries: 1}}, a, b)
		for range 2 {
			r.wantTold(own, "[client.connected client.authenticate]")
			r.wantLoginsChecked(own)
			if got := b.got(); len(got) > 0 {
				t.Fatalf("the provider of the other version got %v", got)
			}
			testwait.Until(t, "the reason", func() bool { return strings.Contains(r.status(b.addr).Reason, "are preferred") })
			a.kill()
			r.wantLoginsChecked(own)
			a.start()
			time.Sleep(time.Minute)
			b.forget()
		}
	})
}

func TestHooksOfTheOtherVersionAreAddedAndLoggedOnce(t *testing.T) {
	inBothDirections(t, func(t *testing.T, in *pipes, own, other hook.Version) {
		events := in.provider(t, "client.connected").speaks(own)
		passwords := in.provider(t, "client.connected", "client.authenticate").speaks(other)
		r := aRig(t, setup{}, events, passwords)
		r.wantTold(own, "[client.connected client.authenticate]")
		r.wantLoginsChecked(own)

		passwords.register("client.connected", "client.authenticate", "client.authorize")
		r.wantTold(own, "[client.connected client.authenticate client.authorize]")
		synctest.Wait()
		for name, want := range map[string]int{"client.connected": 0, "client.authenticate": 1, "client.authorize": 1} {
			if got := strings.Count(r.log.String(), "hook="+name); got != want {
				t.Errorf("%s was logged %d times, want %d", name, got, want)
			}
		}
	})
}

func TestAnUpgradedNodeKeepsTheHooksOfAProviderThatIsAway(t *testing.T) {
	inBothDirections(t, func(t *testing.T, in *pipes, own, other hook.Version) {
		events, passwords := in.provider(t, "client.connected").speaks(own), in.provider(t, "client.authenticate").speaks(own)
		r := aRig(t, setup{}, events, passwords)
		r.wantTold(own, "[client.connected client.authenticate]")
		passwords.kill()
		r.wantTold(other, "[client.connected client.authenticate]")
	})
}

func TestAFailureSaysNothingAboutVersions(t *testing.T) {
	for _, code := range []codes.Code{codes.DeadlineExceeded, codes.Unavailable, codes.Internal} {
		bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
			p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
				if !strings.Contains(h.path, hook.V2.String()) {
					t.Errorf("after %v the provider got %s", code, h.path)
				}
				return nil, grpcstatus.Error(code, "not now")
			})
			_, err := r.load(hook.V2, node1)
			wantCode(t, err, codes.Unavailable)
		}, "client.authenticate")
	}
}

func TestAConfiguredVersionEndsTheNegotiation(t *testing.T) {
	inBothDirections(t, func(t *testing.T, in *pipes, own, other hook.Version) {
		r := aRig(t, setup{}, in.provider(t, "client.authenticate").speaks(other))
		r.wantLoginsChecked(own)
		r.configure(exhook.Settings{Dial: r.dialProvider, Hooks: &exhook.Hooks{CallAs: own}})
		_, err := r.callFrom(own, hook.ClientAuthenticate, "c")
		wantCode(t, err, codes.Unavailable)
		r.configure(exhook.Settings{Dial: r.dialProvider})
		r.wantLoginsChecked(own)
	})
}

func TestSavedHooksServeNodesOfBothVersionsWhileProvidersAreDown(t *testing.T) {
	inBothDirections(t, func(t *testing.T, in *pipes, own, other hook.Version) {
		a := in.provider(t, "client.authenticate").speaks(other)
		for _, callAs := range []hook.Version{0, other} {
			r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{CallAs: callAs}}}, a)
			r.wantTold(own, "[client.authenticate]")
			state := r.u.State(t.Context())
			a.kill()

			r = aRig(t, setup{state: state}, a)
			r.wantTold(own, "[client.authenticate]")
			r.wantTold(other, "[client.authenticate]")
			a.start()
			r.wantLoginsChecked(own)
			r.wantLoginsChecked(other)
		}
	})
}

func TestTheOnlyProviderThatAuthenticatesMayChangeItsVersionFirst(t *testing.T) {
	inBothDirections(t, func(t *testing.T, in *pipes, own, other hook.Version) {
		a, b := in.provider(t, "client.authenticate").speaks(own), in.provider(t, "client.connected").speaks(own)
		r := aRig(t, setup{}, a, b)
		r.wantTold(own, "[client.connected client.authenticate]")
		a.kill()
		time.Sleep(time.Second)
		a.speaks(other).start()
		r.wantLoginsChecked(own)

		r = aRig(t, setup{state: r.u.State(t.Context())}, a, b)
		r.wantLoginsChecked(own)
		r.wantTold(own, "[client.connected client.authenticate]")
	})
}

func TestAVersionMayChangeBehindAProxy(t *testing.T) {
	inBothDirections(t, func(t *testing.T, in *pipes, own, other hook.Version) {
		a := in.provider(t, "client.connected", "client.authenticate").speaks(own)
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{EarlyAck: []hook.Hook{hook.ClientConnected}}}}, a)
		r.wantLoginsChecked(own)
		a.speaks(other)
		r.callFrom(own, hook.ClientConnected, "c")
		a.awaitCall(hook.Method{Version: other, Hook: hook.ClientConnected})

		time.Sleep(time.Minute)
		a.speaks(hook.V1) // For a moment, the proxy denies both versions.
		time.AfterFunc(time.Second, func() { a.speaks(own) })
		r.wantLoginsChecked(own)
	})
}

// isHalfReplacedBy lets the provider respond like a proxy that sends OnProviderLoaded to an old server, and all hooks to a new one.
func (p *provider) isHalfReplacedBy(next hook.Version) {
	p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
		if h.hook == hook.ProviderLoaded {
			return respondIn(next.Compatible(), h)
		}
		return respondIn(next, h)
	})
}

func TestAVersionThatAnOldServerHasConfirmedIsQuestionedAgain(t *testing.T) {
	inBothDirections(t, func(t *testing.T, in *pipes, own, other hook.Version) {
		a := in.provider(t, "client.authenticate").speaks(own)
		r := aRig(t, setup{}, a)
		r.wantLoginsChecked(own)
		a.isHalfReplacedBy(other)
		_, err := r.callFrom(own, hook.ClientAuthenticate, "c")
		wantCode(t, err, codes.Unimplemented)
		a.speaks(other)
		time.Sleep(10 * time.Second)
		r.wantLoginsChecked(own)
	})
}

func TestAnUnimplementedHookQuestionsTheVersionOnlyOnceWhileOthersSucceed(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook != hook.ClientConnected {
				return nil, nil
			}
			return nil, grpcstatus.Error(codes.Unimplemented, "unknown method")
		})
		for i := range 30 {
			if recheckExpires := i >= 5; recheckExpires {
				r.mustCall(hook.ClientAuthenticate, "c", "")
			}
			_, err := r.call(hook.ClientConnected, "c", "")
			wantCode(t, err, codes.Unimplemented)
			time.Sleep(2 * time.Second)
		}
		if got := len(p.got(hook.ProviderLoaded)); got != 2 {
			t.Errorf("the provider got OnProviderLoaded %d times, want 2", got)
		}
	}, "client.connected", "client.authenticate")
}

func TestEveryLoginIsCheckedWhileProvidersChangeTheirVersionOneByOne(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) { replaceProviders(t, in, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

// replaceProviders takes a pool to v3 and back, while nodes of both versions send logins.
func replaceProviders(t *testing.T, in *pipes, random *rand.Rand) {
	var pool []*provider
	for range 2 + random.IntN(2) {
		pool = append(pool, in.provider(t, "client.authenticate").speaks(hook.V2))
	}
	r := aRig(t, setup{settings: exhook.Settings{Retries: 1}}, pool...)
	for _, next := range []hook.Version{hook.V3, hook.V2} {
		for _, p := range pool {
			var logins sync.WaitGroup
			logins.Go(func() { r.wantLoginsChecked(hook.V2) })
			logins.Go(func() { r.wantLoginsChecked(hook.V3) })
			time.Sleep(time.Duration(random.IntN(50)) * time.Millisecond)
			if behindProxy := random.IntN(3) == 0; behindProxy {
				p.speaks(next)
			} else {
				p.kill()
				time.Sleep(time.Duration(random.IntN(10)) * time.Second)
				p.speaks(next).start()
			}
			logins.Wait()
			time.Sleep(10 * time.Second)
		}
	}
}

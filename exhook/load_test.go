package exhook_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestOnProviderLoadedGoesToAllAndTheirAnswersAreMerged(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.authenticate", "message.publish site/+/x")
		b := in.provider(t, "message.publish other/#", "client.connected")
		r := aRig(t, setup{}, a, b)
		got, err := r.load(hook.V2, node1)
		if err != nil {
			t.Fatal(err)
		}
		if s := shown(got); s != "[client.connected client.authenticate message.publish other/# site/+/x]" {
			t.Errorf("EMQX is told %s", s)
		}
		r.mustLoad(node2)
		for _, p := range []*provider{a, b} {
			calls := p.got(hook.ProviderLoaded)
			if len(calls) != 2 || calls[0].node != node1 || calls[1].node != node2 {
				t.Errorf("%s got %+v", p.addr, calls)
			}
		}
	})
}

func TestAProviderGetsOnProviderLoadedOfAllNodesFirst(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		b := in.provider(t, "client.connected")
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		r.mustLoad(node2)

		check := func(p *provider) {
			t.Helper()
			r.loaded(p)
			for range 200 {
				r.mustCall(hook.ClientConnected, "c", "")
				r.mustCall(hook.ClientConnected, "d", "")
				r.mustCall(hook.ClientConnected, "e", "")
			}
			p.mu.Lock()
			defer p.mu.Unlock()
			if len(p.calls) < 2 || p.calls[0].hook != hook.ProviderLoaded || p.calls[1].hook != hook.ProviderLoaded || p.calls[0].node == p.calls[1].node {
				t.Fatalf("the first calls: %+v", p.calls[:min(3, len(p.calls))])
			}
		}
		t.Log("one that appears")
		r.endpoints(a.addr, b.addr)
		check(b)
		t.Log("one that is restarted")
		b.kill()
		testwait.Until(t, "the loss noticed", func() bool { return !r.status(b.addr).Connected })
		b.forget()
		b.start()
		check(b)
	})
}

func TestANodeIsLearntFromItsCalls(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{}, a)
		r.mustCall(hook.ClientConnected, "c", "")
		all := a.got(hook.ProviderLoaded, hook.ClientConnected)
		if len(all) != 2 || all[0].hook != hook.ProviderLoaded || all[0].node != node1 || all[1].client != "c" {
			t.Fatalf("the provider got %+v", all)
		}
		testwait.Until(t, "the node in the status", func() bool {
			n := r.u.Status().Nodes
			return len(n) == 1 && n[0].Node == node1 && n[0].Version == "5.8.9" && n[0].Cluster == "emqxcl" && n[0].Calls == 1
		})
	})
}

func TestEMQXIsAnsweredWhileAProviderIsSlow(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.authenticate")
		free := make(chan struct{})
		b.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
			select {
			case <-free:
			case <-ctx.Done():
			}
			return nil, nil
		})
		r := aRig(t, setup{}, a, b)
		got, err := r.load(hook.V2, node1)
		if err != nil || shown(got) != "[client.connected]" {
			t.Fatalf("EMQX is told %v, %v", got, err)
		}
		close(free)
		t.Log("what it says later is drift")
		testwait.Until(t, "drift in the status", func() bool {
			d := r.u.Status().Drift
			return len(d) == 1 && d[0].Node == node1 && len(d[0].Unknown) == 1 && d[0].Unknown[0] == "client.authenticate"
		})
		testwait.Until(t, "drift in the log", func() bool { return strings.Contains(r.log.String(), "EMQX does not know of") })
		got, err = r.load(hook.V2, node1)
		if err != nil || shown(got) != "[client.connected client.authenticate]" {
			t.Fatalf("loaded again EMQX is told %v, %v", got, err)
		}
		testwait.Until(t, "no drift", func() bool { return len(r.u.Status().Drift) == 0 })
	})
}

func TestWithoutProvidersEMQXIsAnsweredFromWhatIsConfigured(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		r := aRigAt(t, setup{in: in, settings: exhook.Settings{Hooks: &exhook.Hooks{Configured: specs("client.authorize", "message.publish a/#")}}}, nobody)
		for v, want := range map[hook.Version]string{
			hook.V1: "[client.check_acl message.publish a/#]", hook.V3: "[client.authorize message.publish a/#]",
		} {
			got, err := r.load(v, node1)
			if err != nil || shown(got) != want {
				t.Errorf("%s: EMQX is told %v, %v", v, got, err)
			}
		}
	})
}

func TestOnProviderLoadedFailsInTimeIfNoHooksAreKnown(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		r := aRigAt(t, setup{in: in}, nobody)
		began := time.Now()
		_, err := r.invokeIn(3*time.Second, hook.Method{Version: hook.V2, Hook: hook.ProviderLoaded}.Path(), loadedRequest(node1))
		wantCode(t, err, codes.Unavailable)
		if !strings.Contains(err.Error(), "no hook server answered OnProviderLoaded") || time.Since(began) < 2*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestAProviderThatComesInTimeIsWaitedFor(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		a.kill()
		r := aRig(t, setup{}, a)
		type result struct {
			specs []hook.Spec
			err   error
		}
		answered := make(chan result)
		go func() {
			got, err := r.load(hook.V2, node1)
			answered <- result{got, err}
		}()
		testwait.Until(t, "the node in the status", func() bool { return len(r.u.Status().Nodes) == 1 })
		a.start()
		if got := <-answered; got.err != nil || shown(got.specs) != "[client.connected]" {
			t.Fatalf("EMQX is told %v", got)
		}
	})
}

func TestTheStateFileSurvivesARestart(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		file := filepath.Join(t.TempDir(), "exhook.json")
		s := setup{settings: exhook.Settings{Hooks: &exhook.Hooks{StateFile: file}}}
		a := in.provider(t, "client.connected", "client.authenticate")
		r := aRig(t, s, a)
		r.mustLoad(node1)
		r.stop()
		a.kill()
		a.forget()

		r = aRig(t, s, a)
		got, err := r.load(hook.V2, node2)
		if err != nil || shown(got) != "[client.connected client.authenticate]" {
			t.Fatalf("EMQX is told %v, %v", got, err)
		}
		a.start()
		testwait.Until(t, "both nodes heard of", func() bool { return len(r.status(a.addr).Nodes) == 2 })
		if calls := a.got(hook.ProviderLoaded); len(calls) != 2 || calls[0].node == calls[1].node {
			t.Errorf("the provider got %+v", calls)
		}
		a.kill()
		a.register("client.connected", "session.created")
		a.start()
		testwait.Until(t, "drift against what EMQX was told before", func() bool {
			for _, d := range r.u.Status().Drift {
				if d.Node == node1 && len(d.Unknown) == 1 && d.Unknown[0] == "session.created" {
					return true
				}
			}
			return false
		})
	})
}

func TestTheStateOfThePreviousProcessCountsInPlaceOfAStateFile(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected", "client.authenticate")
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		state := r.u.State(t.Context())
		r.stop()
		a.kill()
		a.forget()

		r = aRig(t, setup{state: state}, a)
		got, err := r.load(hook.V2, node2)
		if err != nil || shown(got) != "[client.connected client.authenticate]" {
			t.Fatalf("EMQX is told %v, %v", got, err)
		}
		a.start()
		testwait.Until(t, "both nodes heard of", func() bool { return len(r.status(a.addr).Nodes) == 2 })
	})
}

func TestABrokenStateFileIsNamedAndCountsAsNone(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		file := filepath.Join(t.TempDir(), "missing", "exhook.json")
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{StateFile: file}}}, a)
		r.mustLoad(node1)
		r.stop()
		if !strings.Contains(r.log.String(), file) {
			t.Errorf("the log does not name it:\n%s", r.log)
		}
	})
}

func TestAStateFileThatCannotBeWrittenIsAProblemUntilItIsWrittenOrTurnedOff(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		fileIn := func(dir string) exhook.Settings {
			return exhook.Settings{Hooks: &exhook.Hooks{StateFile: filepath.Join(dir, "exhook.json")}}
		}
		dir := filepath.Join(t.TempDir(), "missing")
		r := aRig(t, setup{settings: fileIn(dir)}, in.provider(t, "client.connected"))
		fails, works := func() bool { return r.u.Problem() != nil }, func() bool { return r.u.Problem() == nil }
		r.mustLoad(node1)
		for range 2 { // In the second round the state no longer changes, so only a retry can write it.
			testwait.Until(t, "the write has failed", fails)
			must.Succeed(t, os.Mkdir(dir, 0o700))
			testwait.Until(t, "the write was repeated", works)
			must.Value(os.Stat(fileIn(dir).Hooks.StateFile))(t)
			dir = filepath.Join(dir, "missing")
			r.configure(fileIn(dir))
		}
		testwait.Until(t, "the write of the last file has failed", fails)
		r.configure(exhook.Settings{Hooks: &exhook.Hooks{}})
		testwait.Until(t, "the file is no longer written", works)
	})
}

func TestOnProviderUnloadedGoesToThoseThatSawLoaded(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.connected")
		r := aRig(t, setup{}, a, b)
		r.mustLoad(node1)
		r.mustLoad(node2)
		reply, err := r.invoke(hook.Method{Version: hook.V2, Hook: hook.ProviderUnloaded}.Path(), request(hook.ProviderUnloaded, "", "", node1))
		if err != nil || len(reply) != 0 {
			t.Fatal(reply, err)
		}
		for _, p := range []*provider{a, b} {
			testwait.Until(t, "OnProviderUnloaded at "+p.addr, func() bool { return len(p.got(hook.ProviderUnloaded)) > 0 })
			if calls := p.got(hook.ProviderUnloaded); len(calls) != 1 || calls[0].node != node1 {
				t.Errorf("%s got %+v", p.addr, calls)
			}
		}
		r.awaitHooks(node1, exhook.HooksMissing, "unloaded")
	})
}

func TestAProviderThatFailsLoadingIsTriedAgainAndGetsNoCallsUntilThen(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.connected")
		loads := 0
		b.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook == hook.ProviderLoaded {
				b.mu.Lock()
				defer b.mu.Unlock()
				if loads++; loads == 1 {
					return nil, grpcstatus.Error(codes.Internal, "not yet")
				}
			}
			return nil, nil
		})
		r := aRig(t, setup{}, a, b)
		r.mustLoad(node1)
		for range 20 {
			r.mustCall(hook.ClientConnected, time.Now().String(), "")
		}
		if calls := b.got(); len(calls) > 0 && len(b.got(hook.ProviderLoaded)) < 2 {
			t.Errorf("it got %+v", calls)
		}
		r.loaded(b)
		testwait.Until(t, "calls", func() bool {
			r.mustCall(hook.ClientConnected, time.Now().String(), "")
			return len(b.got()) > 0
		})
	})
}

func TestAProviderThatIsBackGetsNoCallBeforeItHasAnsweredOnProviderLoaded(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.connected")
		r := aRig(t, setup{}, a, b)
		r.mustLoad(node1)
		r.loaded(a, b)
		b.kill()
		b.forget()
		free := make(chan struct{})
		b.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook == hook.ProviderLoaded {
				select {
				case <-free:
				case <-ctx.Done():
				}
			}
			return nil, nil
		})
		b.start()
		testwait.Until(t, "it hears", func() bool { return len(b.got(hook.ProviderLoaded)) == 1 })
		for i := range 50 {
			r.mustCall(hook.ClientConnected, fmt.Sprint(i), "")
		}
		if n := len(b.got()); n != 0 {
			t.Errorf("it got %d calls", n)
		}
		if s := r.status(b.addr); s.Loaded {
			t.Errorf("loaded: %+v", s)
		}
		close(free)
		testwait.Until(t, "it gets calls", func() bool {
			for i := range 20 {
				r.mustCall(hook.ClientConnected, fmt.Sprint(i), "")
			}
			return len(b.got()) > 0
		})
	})
}

func TestV3CallersAreServedByV2ProvidersWhereThatIsAsked(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.authenticate")
		a.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			if !strings.HasPrefix(h.path, "/emqx.exhook.v2.") {
				return nil, grpcstatus.Error(codes.Unimplemented, "unknown service")
			}
			return nil, nil
		})
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{CallAs: hook.V2}}}, a)
		got, err := r.load(hook.V3, node1)
		if err != nil || shown(got) != "[client.authenticate]" {
			t.Fatal(got, err)
		}
		m := hook.Method{Version: hook.V3, Hook: hook.ClientAuthenticate}
		reply, err := r.invoke(m.Path(), request(m.Hook, "c", "", node1))
		if err != nil || string(reply) != "\x18\x01" {
			t.Fatalf("%x, %v", reply, err)
		}
	})
}

func TestAVersionThatNoProviderServesIsAnErrorAndNoLackOfInterest(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.authenticate")
		a.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			return nil, grpcstatus.Error(codes.Unimplemented, "unknown service")
		})
		r := aRig(t, setup{}, a)
		_, err := r.call(hook.ClientAuthenticate, "c", "")
		wantCode(t, err, codes.Unavailable)
		testwait.Until(t, "the reason", func() bool {
			return strings.Contains(r.status(a.addr).Reason, "does not serve emqx.exhook.v2; see exhook.call_as")
		})
	})
}

func TestANodeThatLeftDoesNotKeepAProviderFromOtherCalls(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		r.mustLoad(node2)
		if _, err := r.invoke(hook.Method{Version: hook.V2, Hook: hook.ProviderUnloaded}.Path(), request(hook.ProviderUnloaded, "", "", node2)); err != nil {
			t.Fatal(err)
		}
		p.kill()
		synctest.Wait()
		p.start()
		began := time.Now()
		if _, err := r.invoke("/some.Service/Method", nil); err != nil {
			t.Error(err)
		}
		between(t, "answered", time.Since(began), 0, time.Second)
	}, "client.connected")
}

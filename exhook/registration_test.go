package exhook_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// The provider that never responded may be the one that wants the hook.
func TestHooksThatAnUnknownProviderMayWantFailAndAreNotNeutral(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		r := aRigAt(t, setup{in: in}, a.addr, nobody)
		r.mustLoad(node1)
		_, err := r.call(hook.ClientAuthenticate, "c", "")
		wantCode(t, err, codes.Unavailable)
		r.endpoints(a.addr)
		testwait.Until(t, "neutral once it has left", func() bool {
			reply, err := r.call(hook.ClientAuthenticate, "c", "")
			return err == nil && string(reply) == "\x08\x01"
		})
	})
}

func TestWhatIsRememberedTellsWhatAProviderThatIsDownWants(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		s := setup{settings: exhook.Settings{Hooks: &exhook.Hooks{StateFile: filepath.Join(t.TempDir(), "exhook.json")}}}
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.authorize")
		r := aRig(t, s, a, b)
		r.mustLoad(node1)
		r.stop()
		b.kill()

		r = aRig(t, s, a, b)
		r.mustCall(hook.ClientConnected, "c", "")
		_, err := r.call(hook.ClientAuthorize, "c", "")
		wantCode(t, err, codes.Unavailable)
		if reply := r.mustCall(hook.SessionCreated, "c", ""); len(reply) != 0 {
			t.Errorf("%x", reply)
		}
	})
}

func TestConfiguredHooksAreAlwaysPartOfTheAnswer(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{Configured: specs("message.publish a/#")}}}, a)
		got, err := r.load(hook.V2, node1)
		if err != nil || shown(got) != "[client.connected message.publish a/#]" {
			t.Fatal(got, err)
		}
		testwait.Until(t, "reported as served by nobody", func() bool {
			d := r.u.Status().Drift
			return len(d) == 1 && len(d[0].Unknown) == 0 && fmt.Sprint(d[0].Unserved) == "[message.publish (a/#)]"
		})
	})
}

func TestNamesThatEMQXDoesNotKnowAreLeftOutAndReported(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected", "client.conected")
		r := aRig(t, setup{}, a)
		got, err := r.load(hook.V2, node1)
		if err != nil || shown(got) != "[client.connected]" {
			t.Fatal(got, err)
		}
		testwait.Until(t, "a word in the log", func() bool { return strings.Contains(r.log.String(), `did you mean \"client.connected\"`) })
	})
}

func TestChangingTheVersionRepeatsOnProviderLoaded(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		var paths []string
		a.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			a.mu.Lock()
			defer a.mu.Unlock()
			paths = append(paths, h.path)
			return nil, nil
		})
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		r.configure(exhook.Settings{Dial: r.dialProvider, Hooks: &exhook.Hooks{CallAs: hook.V3}})
		r.mustCall(hook.ClientConnected, "c", "")
		a.mu.Lock()
		defer a.mu.Unlock()
		want := "[/emqx.exhook.v2.HookProvider/OnProviderLoaded /emqx.exhook.v3.HookProvider/OnProviderLoaded /emqx.exhook.v3.HookProvider/OnClientConnected]"
		if fmt.Sprint(paths) != want {
			t.Errorf("called: %v", paths)
		}
	})
}

func TestCallsAreCountedByNodeUpToAPoint(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		const maxNames = 64
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{}, a)
		path := hook.Method{Version: hook.V2, Hook: hook.ClientConnected}.Path()
		for i := range maxNames + 6 {
			if _, err := r.invoke(path, request(hook.ClientConnected, "c", "", fmt.Sprint("emqx@", i))); err != nil {
				t.Fatal(err)
			}
		}
		testwait.Until(t, "all counted", func() bool {
			n := r.u.Stats().Nodes
			return len(n) == maxNames+1 && n["emqx@0"] == 1 && n["other"] == 6
		})
	})
}

func TestNodesBeyondTheBoundAreServed(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		const maxNodes = 1000
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{}, a)
		path := hook.Method{Version: hook.V2, Hook: hook.ClientConnected}.Path()
		for i := range maxNodes + 5 {
			if _, err := r.invoke(path, request(hook.ClientConnected, "c", "", fmt.Sprint("emqx@", i))); err != nil {
				t.Fatal(i, err)
			}
		}
		t.Log("a node that loads makes room for itself")
		r.mustLoad("emqx@new")
		testwait.Until(t, "at the bound", func() bool { return len(r.u.Status().Nodes) == maxNodes })
	})
}

func TestAnUpgradedNodeIsKnownInItsNewVersionOnly(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		if _, err := r.load(hook.V3, node1); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, "one node", func() bool {
			n := r.u.Status().Nodes
			return len(n) == 1 && n[0].Protocol == "emqx.exhook.v3"
		})
	})
}

func TestANodeThatLacksAHookStaysReportedThroughUpgradesUnlessItIsGone(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		r.mustLoad("emqx@gone")
		p.register("client.connected", "client.authenticate")
		for upgrade := range 2 {
			r = aRig(t, setup{state: r.u.State(t.Context())}, p)
			r.mustLoad(node2)
			r.mustCall(hook.ClientConnected, "c", "")
			time.Sleep(time.Second)
			if d := r.u.Status().Drift; len(d) != 1 || d[0].Node != node1 || fmt.Sprint(d[0].Unknown) != "[client.authenticate]" {
				t.Fatalf("the drift after upgrade %d is %+v, want only client.authenticate at %s", upgrade+1, d, node1)
			}
		}
	}, "client.connected")
}

package exhook_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// observation waits until the only node has or lacks its hooks.
func (r *rig) observation(missing bool) (o exhook.Observation) {
	r.t.Helper()
	testwait.Until(r.t, "an observation", func() bool {
		all := r.u.Observations()
		if len(all) != 1 {
			return false
		}
		o = all[0]
		return o.Missing == missing
	})
	return o
}

// unloadHooks sends OnProviderUnloaded of node1.
func (r *rig) unloadHooks() exhook.Observation {
	r.t.Helper()
	if _, err := r.invoke(hook.Method{Version: hook.V2, Hook: hook.ProviderUnloaded}.Path(), text(1, string(text(1, node1)))); err != nil {
		r.t.Fatal(err)
	}
	r.awaitHooks(node1, exhook.HooksMissing, "unloaded")
	return r.observation(true)
}

func TestANodeThatHasUnloadedItsHooksIsReportedForAsLongAsItRuns(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		o := r.unloadHooks()
		if !o.Unloaded || !o.ChecksClients {
			t.Errorf("%+v", o)
		}
		for range 3 {
			r.u.NodeRuns(o, true)
			time.Sleep(time.Second)
			r.loop.suspend(23 * time.Hour)
			time.Sleep(time.Second)
		}
		r.awaitHooks(node1, exhook.HooksMissing, "unloaded")
		if !r.status(p.addr).Loaded {
			t.Error("the provider counts as not loaded")
		}
		r.u.NodeRuns(o, false)
		testwait.Until(t, "it has left the status", func() bool { return len(r.u.Status().Nodes) == 0 })
		r.u.NodeRuns(o, true)
		r.awaitHooks(node1, exhook.HooksMissing, "unloaded")
		r.mustLoad(node1)
		r.observation(false)
	}, "client.authenticate")
}

func TestOnlyACallWellAfterTheUnloadRestoresANode(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		if o := r.unloadHooks(); o.ChecksClients {
			t.Errorf("%+v", o)
		}
		r.mustCall(hook.ClientConnected, "late", "")
		time.Sleep(2 * time.Second)
		r.awaitHooks(node1, exhook.HooksMissing, "unloaded")
		if calls := p.got(hook.ProviderLoaded); len(calls) != 1 {
			t.Errorf("after a late call the provider has got %+v", calls)
		}
		r.mustCall(hook.ClientConnected, "new", "")
		r.awaitHooks(node1, exhook.HooksLoaded, "")
	}, "client.connected")
}

func TestANodeThatHasLoadedItsHooksElsewhereIsNoLongerReported(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		o := r.unloadHooks() // The node is unknown, as after a restart without a state file.
		r.u.NodeLoadedElsewhere(o, o.At.Add(-time.Second))
		time.Sleep(time.Second)
		r.awaitHooks(node1, exhook.HooksMissing, "unloaded")
		r.u.NodeLoadedElsewhere(o, o.At.Add(time.Second))
		testwait.Until(t, "it has left the status", func() bool { return len(r.u.Status().Nodes) == 0 })
	}, "client.authenticate")
}

func TestObservationsTellALoadFromACallAndWhetherClientsAreChecked(t *testing.T) {
	for name, checks := range map[string]bool{"client.authorize": true, "client.connected": false} {
		bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
			if !r.u.MayCheckClients() {
				t.Error("unknown hooks count as hooks that check nobody")
			}
			began := time.Now()
			r.mustLoad(node1)
			time.Sleep(time.Minute)
			r.mustCall(hook.ClientConnected, "later", "")
			time.Sleep(time.Second)
			if o := r.observation(false); o.LoadedAt.Before(began) || !o.LoadedAt.Before(o.At) || r.u.MayCheckClients() != checks {
				t.Errorf("%s: %+v; may check clients: %v", name, o, r.u.MayCheckClients())
			}
		}, name)
	}
}

func TestARestartDoesNotForgetWhenANodeUnloadedItsHooks(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		s := setup{settings: exhook.Settings{Hooks: &exhook.Hooks{StateFile: filepath.Join(t.TempDir(), "exhook.json")}}}
		p := in.provider(t, "client.authorize")
		r := aRig(t, s, p)
		r.mustLoad(node1)
		before := r.unloadHooks()
		r.stop()
		if after := aRig(t, s, p).observation(true); !after.Unloaded || !after.ChecksClients || !after.At.Equal(before.At) {
			t.Errorf("%+v became %+v", before, after)
		}
	})
}

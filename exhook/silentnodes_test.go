package exhook_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/must"
)

const day = 24 * time.Hour

// idleFor lets time pass without calls. The upstream ticks only at the beginning and at the end.
func (r *rig) idleFor(d time.Duration) {
	time.Sleep(3 * time.Second)
	r.loop.suspend(d)
	time.Sleep(3 * time.Second)
}

func (r *rig) wantNodes(want ...string) {
	r.t.Helper()
	time.Sleep(3 * time.Second)
	var got []string
	for _, n := range r.u.Status().Nodes {
		got = append(got, n.Node)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		r.t.Fatalf("nodes in the status = %v, want %v", got, want)
	}
}

func TestANodeIsForgottenAfterAWeekUntilItsNextCall(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		r.idleFor(time.Hour)
		r.mustLoad(node2)
		r.idleFor(6 * day)
		r.wantNodes(node1, node2)
		r.idleFor(2 * day)
		r.wantNodes(node2) // It is silent too, but it is the last one.

		p.kill()
		p.forget()
		p.start()
		r.idleFor(time.Minute)
		if loads := p.got(hook.ProviderLoaded); len(loads) != 1 || loads[0].node != node2 {
			t.Errorf("the restarted server was told of %+v, want only %s", loads, node2)
		}
		r.mustCall(hook.ClientAuthenticate, "device", "")
		r.wantNodes(node1)
		if loads := p.got(hook.ProviderLoaded); len(loads) != 2 || loads[1].node != node1 {
			t.Errorf("the server was told of %+v, want %s last", loads, node1)
		}
	}, "client.authenticate")
}

func TestANodeThatRunsWithoutHooksIsNotForgottenForItsSilence(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, _ *provider) {
		o := r.unloadHooks()
		r.mustLoad(node2)
		for range 9 {
			r.u.NodeRuns(o, true)
			r.idleFor(23 * time.Hour)
		}
		r.wantNodes(node1, node2)
	}, "client.authenticate")
}

func TestTheTimeOfTheLastCallSurvivesACrash(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		file := filepath.Join(t.TempDir(), "exhook.json")
		p := in.provider(t, "client.authenticate")
		r := aRig(t, setup{settings: exhook.Settings{Hooks: &exhook.Hooks{StateFile: file}}}, p)
		r.mustLoad(node1)
		r.mustLoad("emqx@gone")
		r.mustCall(hook.ClientAuthenticate, "device", "")
		r.idleFor(5 * day)
		r.mustCall(hook.ClientAuthenticate, "device", "")
		r.idleFor(time.Minute)
		saved := must.Value(os.ReadFile(file))(t)
		r.stop()
		r.idleFor(5 * day)

		r = aRig(t, setup{state: saved}, p)
		r.mustLoad(node2)
		r.wantNodes(node1, node2)
	})
}

func TestANodeThatWasSavedWithoutATimeStaysForAWeek(t *testing.T) {
	var saved []byte
	bubble(t, setup{}, func(t *testing.T, r *rig, _ *provider) {
		r.mustLoad(node1)
		saved = bytes.ReplaceAll(r.u.State(t.Context()), []byte(`"since"`), []byte(`"unknown"`))
	}, "client.authenticate")
	bubble(t, setup{state: saved}, func(t *testing.T, r *rig, _ *provider) {
		r.idleFor(6 * day)
		r.mustLoad(node2)
		r.wantNodes(node1, node2)
		r.idleFor(2 * day)
		r.wantNodes(node2)
	}, "client.authenticate")
}

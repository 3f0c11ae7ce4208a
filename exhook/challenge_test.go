package exhook_test

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

const sender = "mqedge-probe-edge1-abcdef"

func TestAChallengeIsDeniedAndSightedWithoutAProvider(t *testing.T) {
	sightings := make(chan exhook.Sighting, 2)
	bubble(t, setup{sighted: func(s exhook.Sighting) { sightings <- s }}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		id := exhook.ChallengeID(sender, "random")
		for _, h := range []hook.Hook{hook.ClientAuthenticate, hook.ClientAuthorize} {
			denial, _ := hook.AppendFallback(nil, h, hook.Deny, nil, false)
			if got := r.mustCall(h, id, "topic"); !bytes.Equal(got, denial) {
				t.Errorf("response to %v = %x, want the denial %x", h, got, denial)
			}
			s := <-sightings
			if s.Node != node1 || s.ClientID != id || s.Sender != sender || s.Authenticates != (h == hook.ClientAuthenticate) {
				t.Errorf("sighting of %v = %+v", h, s)
			}
		}
		if got := p.got(hook.ClientAuthenticate, hook.ClientAuthorize); len(got) > 0 {
			t.Errorf("the provider has got %+v, want no call", got)
		}
	}, "client.authenticate", "client.authorize")
}

func TestOtherLoginsOfMqedgeAreNoChallenges(t *testing.T) {
	bubble(t, setup{sighted: func(s exhook.Sighting) { t.Errorf("sighting = %+v, want none", s) }}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		ids := []string{sender + "-delivery-random", sender + "-challenge-of-021041bf", "device-hook-challenge-1"}
		for _, id := range ids {
			r.mustCall(hook.ClientAuthenticate, id, "")
		}
		if got := p.got(hook.ClientAuthenticate); len(got) != len(ids) {
			t.Errorf("the provider has got %d calls, want %d", len(got), len(ids))
		}
	}, "client.authenticate")
}

// countingHangups runs a test in which node1 has loaded its hooks, on a connection that stays open.
func countingHangups(t *testing.T, test func(t *testing.T, r *rig, hangups *atomic.Int64)) {
	var hangups atomic.Int64
	bubble(t, setup{hungUp: func(exhook.Caller) { hangups.Add(1) }}, func(t *testing.T, r *rig, _ *provider) {
		r.mustLoad(node1)
		loading := r.conn
		defer loading.Close()
		r.conn = r.dial()
		test(t, r, &hangups)
	}, "client.authenticate")
}

func (r *rig) reconnect() {
	r.conn.Close()
	r.conn = r.dial()
}

func TestANodeWhoseHookConnectionEndsIsUnconfirmedUntilItCallsAgain(t *testing.T) {
	countingHangups(t, func(t *testing.T, r *rig, hangups *atomic.Int64) {
		r.mustCall(hook.ClientAuthenticate, "device", "")
		synctest.Sleep(500 * time.Millisecond)
		before := r.observation(false)
		r.reconnect()
		synctest.Sleep(time.Minute)
		r.awaitHooks(node1, exhook.HooksUnconfirmed, "restarted without its hooks")
		if got := hangups.Load(); got != 1 {
			t.Errorf("hangups = %d, want 1", got)
		}
		if after := r.observation(false); after.Confirmed || !after.At.Equal(before.At) {
			t.Errorf("observation = %+v, want it unconfirmed, with the time %v", after, before.At)
		}
		r.mustCall(hook.ClientAuthenticate, "device", "")
		r.awaitHooks(node1, exhook.HooksLoaded, "")
	})
}

func TestConnectionsThatAProxyReplacesAreNoHangups(t *testing.T) {
	countingHangups(t, func(t *testing.T, r *rig, hangups *atomic.Int64) {
		for range 5 { // One connection for each call.
			r.mustCall(hook.ClientAuthenticate, "device", "")
			r.reconnect()
			synctest.Sleep(10 * time.Second)
		}
		if got := hangups.Load(); got != 0 {
			t.Errorf("hangups = %d, want none", got)
		}
		r.awaitHooks(node1, exhook.HooksLoaded, "")
	})
}

func TestADoubtCountsOnlyIfTheNodeHasNotCalledSince(t *testing.T) {
	countingHangups(t, func(t *testing.T, r *rig, _ *atomic.Int64) {
		early := time.Now()
		synctest.Sleep(time.Minute)
		r.mustCall(hook.ClientAuthenticate, "device", "")
		synctest.Sleep(time.Minute)
		r.u.NodeDoubted(r.observation(false), early)
		synctest.Sleep(time.Minute)
		r.awaitHooks(node1, exhook.HooksLoaded, "")
		r.u.NodeDoubted(r.observation(false), time.Now())
		r.awaitHooks(node1, exhook.HooksUnconfirmed, "may have stopped")
	})
}

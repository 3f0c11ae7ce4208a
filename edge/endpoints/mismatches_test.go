package endpoints

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/proxy/probe"
)

func TestAMismatchIsShownWhileItIsRecentAndOnlyOnce(t *testing.T) {
	m := NewMismatches("emqx", (&testlog.Buffer{}).Logger())
	mismatch := &probe.ProxyMismatch{Expects: true}
	m.recording(&answering{err: mismatch}).Probe(t.Context(), "a:1")
	now := time.Now()
	for _, c := range []struct {
		addr, reason string
		at           time.Time
		want         string
	}{
		{"a:1", "", now, mismatch.Error()},
		{"a:1", "full", now, "full; " + mismatch.Error()},
		{"a:1", "probe failed: " + mismatch.Error(), now, "probe failed: " + mismatch.Error()},
		{"a:1", "", now.Add(2 * showMismatchFor), ""},
		{"b:1", "", now, ""},
	} {
		if got := m.Explain(c.addr, c.reason, c.at); got != c.want {
			t.Errorf("%s, %q: %q, want %q", c.addr, c.reason, got, c.want)
		}
	}
}

// Passive health and the check of health.active both find it.
func TestTheCheckAndPassiveHealthLogAMismatchOnce(t *testing.T) {
	var log testlog.Buffer
	c := newCheck(&log, CheckSettings{Type: "mqtt"})
	p := &answering{err: &probe.ProxyMismatch{Expects: true}}
	c.probers[0] = p
	verifier := c.mismatches.recording(p)
	for range 3 {
		for _, ask := range []func(context.Context, string) error{c.Probe, verifier.Probe} {
			if err := ask(t.Context(), "a:1"); !errors.Is(err, p.err) {
				t.Error(err)
			}
		}
	}
	if n := log.Count("set send_proxy: v2"); n != 1 {
		t.Errorf("it was logged %d times:\n%s", n, &log)
	}
}

func TestTheLogNamesTheNodeOfAMismatch(t *testing.T) {
	var log testlog.Buffer
	pool := balancer.New("emqx", balancer.Options{})
	pool.Update([]balancer.Endpoint{{Addr: "a:1", Node: "node1"}})
	m := NewMismatches("emqx", log.Logger()).WithNodesOf(pool)
	m.record("a:1", &probe.ProxyMismatch{Expects: true})
	m.record("a:1", nil)
	if log.Count("node=node1") != 2 {
		t.Error(&log)
	}
}

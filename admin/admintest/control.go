package admintest

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/proxy"
)

// control records calls, and changes the scene as the real ones would.
type control struct {
	*Scene
	admin.Control // nil: no test makes the other calls
}

func (s control) Reload(context.Context) error { return s.Refusal }

// Upgrade begins one whose next states the test decides.
func (s control) Upgrade(context.Context) error {
	if s.Refusal == nil {
		s.Upgraded(upgrade.Report{State: upgrade.Starting})
	}
	return s.Refusal
}

func (s control) Drain(upstream, endpoint string, how admin.Drain) error {
	s.record("drain", how, upstream, endpoint)
	s.Change(endpoint, func(e *admin.Endpoint) { e.Draining, e.Reason = true, "drained by hand" })
	s.Happened("info", "endpoint drained by hand", "upstream", upstream, "endpoint", endpoint)
	return nil
}

func (s control) Enable(upstream, endpoint string, local bool) error {
	s.record("enable", admin.Drain{Local: local}, upstream, endpoint)
	s.Change(endpoint, func(e *admin.Endpoint) { e.Draining, e.Reason = false, "" })
	s.Happened("info", "endpoint enabled by hand", "upstream", upstream, "endpoint", endpoint)
	return nil
}

func (control) DrainsOn(bool) string { return "" }

func (s control) Rebalance(upstream string, over *time.Duration, local bool) (time.Duration, error) {
	s.record("rebalance", admin.Drain{Over: over, Local: local}, upstream)
	return 30 * time.Second, nil
}

func (s control) Kick(id string) int {
	s.record("kick", admin.Drain{}, id)
	return s.disconnect(id)
}

func (s control) Block(id string, lasts time.Duration, local bool) (admin.Blocking, error) {
	s.record("block", admin.Drain{Local: local}, id, lasts.String())
	b := admin.Block{ClientID: id, Until: time.Now().Add(lasts), By: host, Local: local}
	s.Locked(func() { s.Blocks = append(s.Blocks, b) })
	return admin.Blocking{Block: b, Kicked: s.disconnect(id)}, nil
}

func (s control) Unblock(id string) error {
	s.record("unblock", admin.Drain{}, id)
	s.Locked(func() { s.Blocks = slices.DeleteFunc(s.Blocks, func(b admin.Block) bool { return b.ClientID == id }) })
	return nil
}

func (s control) disconnect(id string) int {
	return get(s.Scene, func() int {
		before := len(s.Clients)
		s.Clients = slices.DeleteFunc(s.Clients, func(c proxy.Connection) bool { return c.ClientID == id })
		return before - len(s.Clients)
	})
}

func (s control) record(call string, how admin.Drain, arguments ...string) {
	if how.Over != nil {
		call += " over " + how.Over.String()
	}
	if how.Keep {
		call += " keep"
	}
	if how.Local {
		call += " local"
	}
	s.Locked(func() { s.calls = append(s.calls, call+" "+strings.Join(arguments, " ")) })
}

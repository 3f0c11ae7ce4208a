package admintest

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/group"
)

// control records calls, and changes the scene as a real edge would change.
type control struct {
	*Scene
	admin.Control // Nil, so the methods that are not implemented below panic.
}

func (s control) Reload(context.Context) (admin.Reload, error) {
	return admin.Reload{Reloaded: true}, s.Refusal
}

// Upgrade reports that an upgrade is starting. The test sets the later states with [Scene.Upgraded].
func (s control) Upgrade(context.Context) error {
	if s.Refusal == nil {
		s.Upgraded(upgrade.Report{State: upgrade.Starting})
	}
	return s.Refusal
}

// find resolves a target as a real edge does.
func (s control) find(t intent.Target) (change maintenance.Change, err error) {
	state := intent.State{Drains: new(intent.Drains)}
	upstreams := s.Source().Upstreams()
	for _, u := range upstreams {
		for _, e := range u.Endpoints {
			var one intent.EndpointState
			one.Upstream, one.Address, one.Name, one.Node = u.Name, e.Address, e.Name, e.Node
			state.Endpoints = append(state.Endpoints, one)
		}
	}
	if t, err = state.Find(t); err != nil {
		return change, err
	}
	for _, e := range state.Endpoints {
		matchesNode := t.Node == e.Node && t.Node != ""
		matchesName := t.Host == e.Name && t.Host != ""
		matchesEndpoint := t.Upstream == e.Upstream && t.Endpoint == e.Address
		if matchesNode || matchesName || balancer.IsOnHost(e.Address, t.Host) || matchesEndpoint {
			change.Endpoints = append(change.Endpoints, maintenance.Endpoint{Upstream: e.Upstream, Endpoint: e.Address, Name: e.Name})
		}
	}
	change.Unsaved = s.Unsaved
	return change, nil
}

func (s control) PreviewDrain(t intent.Target, _ bool) (maintenance.Change, error) {
	change, err := s.find(t)
	change.Emptied = s.Emptied
	return change, err
}

func (s control) ForecastDrain(_ context.Context, t intent.Target, local bool) (maintenance.Forecast, error) {
	change, err := s.PreviewDrain(t, local)
	f := maintenance.Forecast{Change: change}
	s.Locked(func() { f.Edges = s.Forecasts })
	if f.Edges == nil {
		f.Edges = []maintenance.EdgeForecast{{State: maintenance.Complete}}
	}
	if local {
		f.Edges = f.Edges[:1]
	}
	for _, e := range f.Edges {
		f.Live += e.Live * len(change.Endpoints)
		f.Reconnect += e.Reconnect * len(change.Endpoints)
	}
	if f.Reconnect > 0 {
		f.Reasons = map[string]int{"not_enabled": f.Reconnect}
	}
	return f, err
}

func (s control) Drain(t intent.Target, how admin.Drain) (maintenance.Change, error) {
	change, err := s.PreviewDrain(t, how.Local)
	for _, one := range change.Endpoints {
		s.record("drain", how, one.Upstream, one.Endpoint)
		s.Change(one.Endpoint, func(e *admin.Endpoint) { e.Drained, e.Reason = true, "drained by hand" })
		s.Locked(func() {
			s.Now.Drains.Drained = append(s.drainedExcept(one), admin.DrainedEndpoint{Upstream: one.Upstream, Endpoint: one.Endpoint, Reason: "drained by hand"})
		})
		s.Happened("info", "endpoint drained by hand", "upstream", one.Upstream, "endpoint", one.Endpoint)
	}
	change.Command = "drain-1"
	return change, err
}

func (s control) Enable(t intent.Target, local bool) (maintenance.Change, error) {
	change, err := s.find(t)
	for _, one := range change.Endpoints {
		s.record("enable", admin.Drain{Local: local}, one.Upstream, one.Endpoint)
		s.Change(one.Endpoint, func(e *admin.Endpoint) { e.Drained, e.Reason = false, "" })
		s.Locked(func() { s.Now.Drains.Drained = s.drainedExcept(one) })
		s.Happened("info", "endpoint enabled by hand", "upstream", one.Upstream, "endpoint", one.Endpoint)
	}
	return change, err
}

func (s control) drainedExcept(e maintenance.Endpoint) []admin.DrainedEndpoint {
	return slices.DeleteFunc(slices.Clone(s.Now.Drains.Drained), func(d admin.DrainedEndpoint) bool { return d.Upstream == e.Upstream && d.Endpoint == e.Endpoint })
}

func (s control) DrainProgress(string) (maintenance.Progress, error) {
	return getLocked(s.Scene, func() maintenance.Progress { return s.Progress }), nil
}

func (s control) Rebalance(upstream string, how admin.Drain) (time.Duration, maintenance.Outcome, error) {
	s.record("rebalance", how, upstream)
	return 30 * time.Second, maintenance.Outcome{}, nil
}

func (s control) CancelRebalance(upstream string, local bool) (maintenance.Outcome, error) {
	s.record("cancel", admin.Drain{Local: local}, upstream)
	return maintenance.Outcome{Override: &maintenance.Override{}}, nil
}

func (s control) ForceReroute(listener string, local bool) (maintenance.Outcome, error) {
	s.record("force", admin.Drain{Local: local}, listener)
	return maintenance.Outcome{Override: &maintenance.Override{}}, nil
}

func (s control) SetShare(_ context.Context, listener, upstream string, how admin.ShareChange) (admin.Rerouting, error) {
	s.record("share", admin.Drain{Local: how.Local}, listener, upstream)
	return admin.Rerouting{Listener: listener, Upstream: upstream, Edges: 1, Unsaved: s.Unsaved}, nil
}

func (s control) Kick(id string) int {
	s.record("kick", admin.Drain{}, id)
	return s.disconnect(id)
}

func (s control) Block(id string, lasts time.Duration, local bool) (admin.Blocking, error) {
	s.record("block", admin.Drain{Local: local}, id, lasts.String())
	b := admin.Block{ClientID: id, Until: time.Now().Add(lasts), By: host, Local: local}
	s.Locked(func() { s.Blocks = append(s.Blocks, b) })
	return admin.Blocking{Unsaved: s.Unsaved, Ban: b, Kicked: s.disconnect(id)}, nil
}

func (s control) KickGroup(_ context.Context, f group.Filter, o admin.KickOptions) (k admin.Kicking, _ error) {
	k.Matching, _ = s.Source().Connections(f, 0)
	k.Edges = append([]maintenance.EdgeKick{{Edge: host, State: maintenance.Complete, Matching: k.Matching}}, s.OtherEdges...)
	if o.DryRun {
		return k, nil
	}
	s.record("kick", admin.Drain{Local: o.Local}, f.Query().Encode(), o.Lasts.String())
	if o.Lasts > 0 {
		k.Ban, k.Unsaved = &admin.Block{Username: f.Username, Until: time.Now().Add(o.Lasts)}, s.Unsaved
	}
	return k, nil
}

func (s control) Unblock(f group.Filter) error {
	s.record("unblock", admin.Drain{}, cmp.Or(f.ClientID, f.Query().Encode()))
	s.Locked(func() { s.Blocks = slices.DeleteFunc(s.Blocks, func(b admin.Block) bool { return b.Filter() == f }) })
	return nil
}

func (s control) disconnect(id string) int {
	return getLocked(s.Scene, func() int {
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

package admintest

import (
	"iter"
	"slices"

	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/refused"
)

// Source returns what a server reads of the scene.
func (s *Scene) Source() admin.Source { return source{s} }

type source struct{ *Scene }

func (s source) Listeners() []admin.Listener {
	return getLocked(s.Scene, func() []admin.Listener { return slices.Clone(s.Now.Listeners) })
}

func (s source) Upstreams() []admin.Upstream {
	return getLocked(s.Scene, func() []admin.Upstream {
		out := slices.Clone(s.Now.Upstreams)
		for i := range out {
			out[i].Endpoints = withStates(slices.Clone(out[i].Endpoints))
		}
		return out
	})
}

func (s source) Members() []gossip.Member {
	return getLocked(s.Scene, func() []gossip.Member { return slices.Clone(s.Now.Members) })
}

func (s source) Certificates() []admin.Certificate {
	return getLocked(s.Scene, func() []admin.Certificate { return slices.Clone(s.Now.Certificates) })
}

func (s source) Events(since uint64) journal.EventList {
	return getLocked(s.Scene, func() journal.EventList {
		l := s.List
		l.Events = slices.DeleteFunc(slices.Clone(s.List.Events), func(e journal.Event) bool { return e.ID <= since && since <= l.Last })
		return l
	})
}

func (s source) History(since uint64) journal.History {
	return getLocked(s.Scene, func() journal.History {
		if since == 0 || since > s.Samples.Last {
			return s.Samples
		}
		h := journal.History{Seconds: 2, Last: s.Samples.Last, Time: s.Samples.Time} // nothing new
		for _, l := range s.Samples.Listeners {
			h.Listeners = append(h.Listeners, journal.ListenerHistory{Name: l.Name})
		}
		for _, u := range s.Samples.Upstreams {
			u = journal.UpstreamHistory{Name: u.Name, Calls: u.Calls}
			if u.Calls != nil {
				u.Calls = &journal.CallHistory{}
			}
			h.Upstreams = append(h.Upstreams, u)
		}
		return h
	})
}

func (s source) Day() journal.Day {
	return getLocked(s.Scene, func() journal.Day { return s.Periods })
}

func (s source) FailedReload() *admin.FailedReload {
	return getLocked(s.Scene, func() *admin.FailedReload { return s.Now.FailedReload })
}

func (s source) Problems() []admin.Problem {
	return getLocked(s.Scene, func() []admin.Problem { return slices.Clone(s.Now.Attention) })
}

func (s source) Failures() []string { return nil }

func (s source) Successors() []container.Process {
	return getLocked(s.Scene, func() []container.Process { return s.Now.Successors })
}

func (s source) LatestUpgrade() *upgrade.Report {
	return getLocked(s.Scene, func() *upgrade.Report { return s.Now.Upgrade })
}

func (s source) Connections(f group.Filter, limit int) (int, iter.Seq[proxy.Connection]) {
	found := getLocked(s.Scene, func() []proxy.Connection { return slices.Clone(s.Scene.Clients) })
	found = slices.DeleteFunc(found, func(c proxy.Connection) bool {
		traits := c.Traits()
		traits.Unidentified = c.Protocol == "tcp"
		return !f.Matches(traits)
	})
	return len(found), slices.Values(found[:min(len(found), limit)])
}

func (s source) Clients() iter.Seq[*group.Client] {
	var all []*group.Client
	s.Locked(func() {
		for _, c := range s.Scene.Clients {
			all = append(all, c.Traits())
		}
	})
	return slices.Values(all)
}

func (s source) Refused(f refused.Filter) []refused.Entry {
	var h refused.History
	for _, e := range getLocked(s.Scene, func() []refused.Entry { return slices.Clone(s.NotServed) }) {
		h.Add(e)
	}
	return h.Find(f)
}

func (s source) Blocked() []admin.Block {
	return getLocked(s.Scene, func() []admin.Block { return slices.Clone(s.Blocks) })
}

func (s source) Drains() admin.Drains {
	return getLocked(s.Scene, func() admin.Drains { return s.Now.Drains })
}

func (s source) Limits() limits.Usage {
	return getLocked(s.Scene, func() limits.Usage { return s.Now.Limits })
}

func (s source) Ready() (bool, string) {
	why := getLocked(s.Scene, func() string { return s.NotReady })
	return why == "", why
}

func (source) Announcements() announce.Status { return announce.Status{} }

func (source) Config() []byte { return []byte("drain: {over: 30s}\n") }

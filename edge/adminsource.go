package edge

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/datapath"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/refused"
)

// source gives the admin server the state of the generation in force.
type source struct{ e *Edge }

func (s source) Listeners() []admin.Listener {
	g := s.e.current.Load()
	var out []admin.Listener
	for _, name := range slices.Sorted(maps.Keys(g.listeners)) {
		l, c := g.listeners[name], g.config.Listeners[name]
		a := admin.Listener{Name: name, Addresses: []string{}, Protocol: c.Protocol, TLS: l.certs != nil, Upstream: c.Upstream, MaxConnections: c.MaxConnections, Stats: l.proxy.Stats(), Shares: s.e.maintenance.Shares(name)}
		if l.certs != nil {
			a.Accepts = l.certs.Status().Exceptions
		}
		for _, sock := range l.sockets {
			a.Addresses = append(a.Addresses, sock.Addr().String())
		}
		out = append(out, a)
	}
	return out
}

func (s source) Upstreams() []admin.Upstream {
	g := s.e.current.Load()
	var out []admin.Upstream
	for _, name := range slices.Sorted(maps.Keys(g.upstreams)) {
		up := g.upstreams[name]
		u := admin.Upstream{Name: name, Protocol: g.protocols[name], Endpoints: []admin.Endpoint{}, UnmatchedNodes: s.e.hookGate.Unmatched(name)}
		u.Rebalances = g.config.Upstreams[name].Rebalance.DisconnectsPerSecond > 0 || g.protocols[name] == string(proxy.GRPC) || g.protocols[name] == string(proxy.HTTP)
		if up.certs != nil {
			u.Accepts = up.certs.Status().Exceptions
		}
		u.DiscoveryError = up.kubernetes.Trouble()
		in := up.gossip.Containers()
		for _, ep := range up.pool.Status().Endpoints {
			ep.Reason = up.mismatches.Explain(ep.Address, ep.Reason, time.Now())
			u.Endpoints = append(u.Endpoints, admin.Endpoint{EndpointStatus: ep, Container: in[ep.Address]})
		}
		if up.calls != nil {
			up.calls.describe(&u)
		}
		pods := up.merger.Pods()
		for _, ep := range up.merger.Absent() {
			u.Endpoints = append(u.Endpoints, absentEndpoint(ep, cmp.Or(pods.Absence(ep.Address), up.gossip.Absence(ep.Address))))
		}
		out = append(out, u)
	}
	for _, pool := range g.departedPools {
		u := admin.Upstream{Name: pool.Name(), Removed: true}
		for _, ep := range datapath.Connected(pool) {
			u.Endpoints = append(u.Endpoints, absentEndpoint(ep, "its upstream was removed"))
		}
		if len(u.Endpoints) > 0 {
			out = append(out, u)
		}
	}
	return out
}

// absentEndpoint describes an endpoint that gets no new connections but still has some, or a pod that does not serve.
func absentEndpoint(ep balancer.EndpointStatus, why string) admin.Endpoint {
	ep.Up, ep.Reason = false, strings.TrimSuffix(why+"; "+ep.Reason, "; ")
	return admin.Endpoint{EndpointStatus: ep, Absent: why}
}

func (s source) Blocked() []admin.Block { return s.e.maintenance.Bans(time.Now()) }

func (s source) Drains() admin.Drains { return s.e.maintenance.Drains(time.Now()) }

// describe adds what is known of providers and EMQX nodes.
func (c *calls) describe(u *admin.Upstream) {
	s := c.carrier.Status()
	if c.aware {
		u.ExHook = s
	}
	for i := range u.Endpoints {
		ep := &u.Endpoints[i]
		at := slices.IndexFunc(s.Providers, func(p exhook.ProviderStatus) bool { return p.Address == ep.Address })
		if at < 0 {
			continue
		}
		p := &s.Providers[at]
		ep.Provider = p
		if ep.Up = ep.Up && p.Connected; !ep.Up && ep.DownSince.IsZero() {
			ep.DownSince = p.Since
		}
		if p.Reason != "" {
			ep.Reason = strings.TrimPrefix(ep.Reason+"; "+p.Reason, "; ")
		}
	}
}

func (s source) Limits() limits.Usage { return s.e.limits.Usage() }

func (s source) Members() []gossip.Member {
	m := s.e.current.Load().gossip
	if m == nil {
		return nil
	}
	return m.node.Members()
}

func (s source) Announcements() announce.Status {
	if m := s.e.current.Load().gossip; m != nil {
		return m.announcer.Status()
	}
	return announce.Status{}
}

func (s source) Certificates() []admin.Certificate {
	var broken, out []admin.Certificate
	at := make(map[string]int) // in out, by file
	add := func(owner string, st certs.Status) {
		if st.Error != "" && len(st.Certificates) == 0 {
			// An upstream may have CAs alone.
			broken = append(broken, admin.Certificate{
				CertificateStatus: certs.CertificateStatus{CertFile: "CAs of " + owner, Names: []string{}}, Listeners: []string{owner}, Error: st.Error,
			})
		}
		for _, c := range st.Certificates {
			c.CertFile = cmp.Or(c.CertFile, st.Name) // one without a file is in memory
			i, known := at[c.CertFile]
			if !known {
				i = len(out)
				at[c.CertFile] = i
				out = append(out, admin.Certificate{CertificateStatus: c})
			}
			out[i].Listeners = append(out[i].Listeners, owner)
			if st.Error != "" {
				out[i].Error = st.Error
			}
		}
	}
	listeners, upstreams := s.e.certificates()
	for _, st := range listeners {
		add(st.Name, st)
	}
	for _, st := range upstreams {
		add("upstream "+st.Name, st)
	}
	return s.e.describeACME(append(broken, out...))
}

func (s source) Connections(f admin.ConnectionFilter) (total int, some iter.Seq[proxy.Connection]) {
	all := s.e.all()
	slices.SortFunc(all, func(a, b *proxy.Listener) int { return strings.Compare(a.Name(), b.Name()) })
	var parts []iter.Seq[proxy.Connection]
	left := f.Limit
	for _, l := range all {
		if f.Listener != "" && f.Listener != l.Name() {
			continue
		}
		n, conns := l.Connections(proxy.Filter{
			ClientID: f.ClientID, ClientIDPrefix: f.ClientIDPrefix, Identity: f.Identity, Upstream: f.Upstream, Endpoint: f.Endpoint,
			Protocol: f.Protocol, TLSVersion: f.TLSVersion, TLSCipher: f.TLSCipher, Version: f.Version,
			Username: f.Username, Network: f.Network, Unidentified: f.Unidentified,
		}, left)
		total += n
		left = max(left-n, 0)
		parts = append(parts, conns)
	}
	return total, func(yield func(proxy.Connection) bool) {
		for _, part := range parts {
			for c := range part {
				if !yield(c) {
					return
				}
			}
		}
	}
}

func (s source) Refused(f refused.Filter) []refused.Entry {
	var all []refused.Entry
	for _, l := range s.e.all() {
		all = append(all, l.Refused(f)...)
	}
	refused.Sort(all)
	return all
}

func (s source) Events(since uint64) journal.EventList { return s.e.journal.Events(since) }

func (s source) History(since uint64) journal.History { return s.e.journal.History(since) }

func (s source) Config() []byte { return s.e.current.Load().config.Public() }

func (s source) FailedReload() *admin.FailedReload { return s.e.failedReload.Load() }

func (s source) LatestUpgrade() *upgrade.Report { return s.e.upgrades.Report() }

// control executes commands of the admin server.
type control struct{ e *Edge }

func (c control) Reload(context.Context) (admin.Reload, error) { return c.e.reload(requested) }

func (c control) Upgrade(ctx context.Context) error {
	if c.e.options.Upgrade == nil {
		return errors.New("this process cannot be upgraded, because it was not started with mqedge run")
	}
	return c.e.options.Upgrade(ctx)
}

func (c control) Reopen(context.Context) error { return c.e.ReopenLogs() }

func (c control) Stop(context.Context) error {
	if c.e.options.Stop == nil {
		return errors.New("this process cannot be stopped through the API, because it was not started with mqedge run")
	}
	c.e.options.Stop()
	return nil
}

func (c control) Kick(clientID string) int {
	n := 0
	for _, l := range c.e.all() {
		n += l.Kick(clientID)
	}
	return n
}

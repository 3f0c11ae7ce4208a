package edge

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/datapath"
	"github.com/mqedge/mqedge/edge/problems"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/reconnect"
	"github.com/mqedge/mqedge/proxy/refused"
)

// status assembles what the admin server shows, from snapshots of the parts that own the state. It implements [admin.Source].
type status struct {
	current     *currentGeneration
	journal     *journal.Journal
	maintenance *maintenance.Coordinator
	hookGate    *hookgate.Gate
	limits      *limits.Limits
	names       *dial.Names
	reconnects  *reconnect.Tracker
	devices     *device.History
	started     time.Time
	upgrades    *upgrade.Tracker
	successors  *container.Registry
	problems    *problems.List
	readiness   *readiness
	reloader    *reloader
}

func (s *status) Listeners() []admin.Listener {
	g := s.current.Load()
	var out []admin.Listener
	for _, name := range slices.Sorted(maps.Keys(g.listeners)) {
		l, c := g.listeners[name], g.config.Listeners[name]
		a := admin.Listener{Name: name, Addresses: []string{}, Protocol: c.Protocol, TLS: l.certs != nil, Upstream: c.Upstream, MaxConnections: c.MaxConnections, Stats: l.proxy.Stats(), Shares: s.maintenance.Shares(name)}
		if l.certs != nil {
			a.Accepts = l.certs.Status().Exceptions // The allowed insecure TLS features.
		}
		for _, sock := range l.sockets {
			a.Addresses = append(a.Addresses, sock.Addr().String())
		}
		out = append(out, a)
	}
	return out
}

func (s *status) Upstreams() []admin.Upstream {
	g := s.current.Load()
	var out []admin.Upstream
	for _, name := range slices.Sorted(maps.Keys(g.upstreams)) {
		up := g.upstreams[name]
		u := admin.Upstream{Name: name, Protocol: g.protocols[name], UnmatchedNodes: s.hookGate.Unmatched(name)}
		balancesEachRequest := g.protocols[name] == string(proxy.GRPC) || g.protocols[name] == string(proxy.HTTP)
		u.Rebalances = g.config.Upstreams[name].Rebalance.DisconnectsPerSecond > 0 || balancesEachRequest
		if up.certs != nil {
			u.Accepts = up.certs.Status().Exceptions
		}
		if up.delivery != nil {
			u.Delivery = up.delivery.Result()
		}
		u.DiscoveryError = up.kubernetes.Trouble()
		if up.calls != nil && up.calls.handlesHooks {
			u.ExHook = up.calls.carrier.Status()
		}
		u.Endpoints = up.allEndpoints()
		out = append(out, u)
	}
	for _, pool := range g.departedPools {
		u := admin.Upstream{Name: pool.Name(), Removed: true}
		for _, ep := range datapath.Connected(pool) {
			u.Endpoints = append(u.Endpoints, absentEndpoint(ep, discovery.Status{Absence: "its upstream was removed"}))
		}
		if len(u.Endpoints) > 0 {
			out = append(out, u)
		}
	}
	s.addTotals(out)
	return out
}

// addTotals adds each endpoint's peak and time out of service. The connections may have grown since the latest sample.
func (s *status) addTotals(upstreams []admin.Upstream) {
	for _, u := range upstreams {
		for i := range u.Endpoints {
			ep := &u.Endpoints[i]
			ep.EndpointTotals = s.journal.Endpoint(journal.EndpointKey{Upstream: u.Name, Address: ep.Address, Name: ep.Name})
			if ep.Connections > ep.PeakConnections {
				ep.PeakConnections, ep.PeakAt = ep.Connections, time.Now()
			}
		}
	}
}

func (s *status) Blocked() []admin.Block { return s.maintenance.Bans(time.Now()) }

func (s *status) Drains() admin.Drains { return s.maintenance.Drains(time.Now()) }

func (s *status) Limits() limits.Usage { return s.limits.Usage() }

func (s *status) Members() []gossip.Member {
	if node := s.current.gossipNode(); node != nil {
		return node.Members()
	}
	return nil
}

func (s *status) Announcements() announce.Status {
	if a := s.current.announcer(); a != nil {
		return a.Status()
	}
	return announce.Status{}
}

func (s *status) Certificates() []admin.Certificate {
	var broken, out []admin.Certificate
	at := make(map[string]int) // Indexes in out, by file.
	add := func(owner string, st certs.Status) {
		if st.Error != "" && len(st.Certificates) == 0 {
			// An upstream may have CAs but no certificate, so the error needs an entry of its own.
			broken = append(broken, admin.Certificate{
				CertFile: "CAs of " + owner, Names: []string{}, Listeners: []string{owner}, Error: st.Error,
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
	listeners, upstreams := s.current.certificates()
	for _, st := range listeners {
		add(st.Name, st)
	}
	for _, st := range upstreams {
		add("upstream "+st.Name, st)
	}
	return s.describeACME(append(broken, out...))
}

// describeACME adds what is known of the orders of certificates, also of those that do not exist yet.
func (s *status) describeACME(all []admin.Certificate) []admin.Certificate {
	for _, order := range s.current.acmeStatuses() {
		i := slices.IndexFunc(all, func(c admin.Certificate) bool { return c.CertFile == order.File })
		if i < 0 {
			i = len(all)
			all = append(all, admin.Certificate{
				CertFile: order.File, Names: order.Names, Listeners: s.current.Load().listenersWith(order.File),
				Error: "there is no certificate yet: " + cmp.Or(order.Error, "the CA has not issued it"),
			})
		} else if order.Error != "" {
			all[i].Error = "not renewed: " + order.Error
		}
		if wait := time.Until(order.NextTry); order.Error != "" && wait > 0 {
			all[i].Error += "; next attempt in " + wait.Round(time.Second).String()
		}
		all[i].ACME = &order
	}
	return all
}

func (s *status) Connections(f group.Filter, limit int) (total int, some iter.Seq[proxy.Connection]) {
	all := s.current.allListeners()
	slices.SortFunc(all, func(a, b *proxy.Listener) int { return strings.Compare(a.Name(), b.Name()) })
	var parts []iter.Seq[proxy.Connection]
	left := limit
	for _, l := range all {
		if f.Listener != "" && f.Listener != l.Name() {
			continue
		}
		n, conns := l.Connections(f, left)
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

func (s *status) Clients() iter.Seq[*group.Client] {
	return func(yield func(*group.Client) bool) {
		for _, l := range s.current.allListeners() {
			for c := range l.Clients() {
				if !yield(c) {
					return
				}
			}
		}
	}
}

func (s *status) Refused(f refused.Filter) []refused.Entry {
	var all []refused.Entry
	for _, l := range s.current.allListeners() {
		all = append(all, l.Refused(f)...)
	}
	refused.Sort(all)
	return all
}

func (s *status) Events(since uint64) journal.EventList { return s.journal.Events(since) }

func (s *status) History(since uint64) journal.History { return s.journal.History(since) }

func (s *status) Day() journal.Day { return s.journal.Day() }

func (s *status) Config() []byte { return s.current.Load().config.Public() }

func (s *status) FailedReload() *admin.FailedReload { return s.reloader.failure() }

func (s *status) LatestUpgrade() *upgrade.Report { return s.upgrades.Report() }

func (s *status) Successors() []container.Process { return s.successors.Waiting() }

func (s *status) Ready() (bool, string) { return s.readiness.ready() }

func (s *status) Reconnects(clientID string) reconnect.Report {
	return s.reconnects.Report(clientID, time.Now())
}

func (s *status) Reconnecting() int { return s.reconnects.Active(time.Now()) }

func (s *status) DeviceHistory(clientID string) device.Report {
	refusals := s.Refused(refused.Filter{ClientID: clientID})
	history := s.devices.Report(clientID, refusals, s.started)
	s.Reconnects(clientID).Diagnose(&history)
	return history
}

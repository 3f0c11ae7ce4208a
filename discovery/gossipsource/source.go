package gossipsource

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/problem"
)

// learnTime is how long a new gossip.Node, as after an upgrade, may take to learn all endpoints that its predecessor knew.
const learnTime = 10 * time.Second

// Source reports the endpoints that gossip members announce for a service. Its gossip.Node is the local member, not an EMQX node.
//
// A reload or an upgrade must not empty the pool. So a new Source repeats the previous source's endpoints until gossip knows an endpoint of
// the service. A new gossip.Node (KeepKnown) learns endpoints gradually, so the previous ones then stay longer, as inherited endpoints:
// each until it is announced again, or until learnTime is over and a discovered endpoint is ready.
type Source struct {
	options    Options
	clones     clones // Detects an EMQX node name that several hosts announce.
	sendReport func(discovery.Report)

	mu           sync.Mutex
	announced    map[string]gossip.Endpoint // All endpoints of the latest update, by address. It is nil before the first.
	discovered   discovery.Report           // The announced endpoints that are not withdrawn.
	inherited    discovery.Report           // The endpoints that the previous gossip.Node knew, and this one does not yet.
	learnUntil   time.Time                  // Until then, a new gossip.Node may not know all announcements.
	latestReport discovery.Report           // The latest report, which at first is that of the previous source.

	// The addresses of the endpoints whose announced send_proxy differs from the upstream's. Only update uses this, so it needs no lock.
	proxyMismatches map[string]bool
}

// Settings say what a [Source] does. A reload compares them, and replaces the Source if they have changed.
type Settings struct {
	Member    string // The unique name of the gossip.Node.
	Service   string
	SendProxy string // One of off, v1 and v2.
}

type Options struct {
	Settings
	Node     *gossip.Node
	Upstream string
	Pool     *balancer.Pool
	// Prober finds out which of the hosts that announce the same EMQX node really run it. It also probes the idle endpoints of
	// stopped members.
	Prober balancer.Prober
	// Reported is called after each update. It must not block.
	Reported func()
	// KeepKnown is set when Node replaces another gossip.Node; see [Source].
	KeepKnown bool
	Log       *slog.Logger
}

func New(o Options) *Source {
	nodes := func() map[string][]host {
		return hostsByNode(o.Pool.Status().Endpoints, o.Node.Endpoints(o.Service), o.Node.Members())
	}
	return &Source{options: o, clones: clones{upstream: o.Upstream, nodes: nodes, prober: o.Prober}}
}

func (s *Source) Settings() Settings { return s.options.Settings }

// Run implements [discovery.Source].
func (s *Source) Run(ctx context.Context, previous discovery.Report, report func(discovery.Report)) {
	s.begin(previous, report)
	var all sync.WaitGroup
	all.Go(func() { s.reportHealth(ctx) })
	all.Go(func() { s.probeIdleEndpoints(ctx) })
	all.Go(func() { s.expireInherited(ctx) })
	all.Go(func() { s.clones.run(ctx) })
	s.options.Node.Watch(ctx, s.options.Service, s.update)
	all.Wait()
}

func (s *Source) begin(previous discovery.Report, report func(discovery.Report)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latestReport, s.sendReport = previous, report
	if !s.options.KeepKnown {
		return
	}
	s.learnUntil = time.Now().Add(learnTime)
	if previous.IsFor(s.options.Service) {
		s.inherited = previous
	}
}

func (s *Source) update(endpoints []gossip.Endpoint) {
	endpoints = slices.Clone(endpoints)
	for i := range endpoints {
		endpoints[i] = announce.Interpret(endpoints[i]) // Fill in the name, the EMQX node and the container's state from Facts.
	}
	before := s.apply(endpoints)
	s.logWithdrawalsAndReturns(before, endpoints)
	s.options.Reported()
	s.warnOfProxyMismatches(endpoints)
}

// apply reports the announced endpoints, and returns those that were announced before.
func (s *Source) apply(endpoints []gossip.Endpoint) (before map[string]gossip.Endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	discovered := discovery.Report{Ready: gossip.Usable(endpoints)}
	announced := make(map[string]gossip.Endpoint, len(endpoints))
	s.latestReport.Statuses = make(map[string]discovery.Status, len(endpoints))
	for _, ep := range endpoints {
		announced[ep.Addr] = ep
		s.latestReport.Statuses[ep.Addr] = statusOf(ep)
		if ep.State != gossip.Left && !slices.Contains(discovered.Ready, ep.Endpoint) {
			discovered.Unready = append(discovered.Unready, ep.Endpoint)
			s.noteOutage(ep)
		}
	}
	inherited := discovery.Report{Ready: unannounced(s.inherited.Ready, announced), Unready: unannounced(s.inherited.Unready, announced)}
	// s.discovered starts empty, so this is false until gossip knows an endpoint.
	changed := !discovered.HasSameEndpoints(s.discovered) || !inherited.HasSameEndpoints(s.inherited)
	if changed {
		s.discovered, s.inherited = discovered, inherited
		s.dropInheritedIfDue()
		s.rebuildReport()
	}
	s.sendReport(s.latestReport)
	before, s.announced = s.announced, announced
	return before
}

func unannounced(endpoints []balancer.Endpoint, announced map[string]gossip.Endpoint) []balancer.Endpoint {
	return slices.DeleteFunc(slices.Clone(endpoints), func(e balancer.Endpoint) bool {
		_, isAnnounced := announced[e.Addr]
		return isAnnounced
	})
}

// statusOf returns an endpoint's status. Absence and Failing give the explanation to show if the endpoint is missing from the pool.
// Otherwise they have no effect.
func statusOf(ep gossip.Endpoint) discovery.Status {
	status := discovery.Status{Presence: discovery.Announced}
	switch {
	case ep.State == gossip.Left:
		status.Presence, status.Absence = discovery.Withdrawn, "withdrawn"
	case ep.Health == gossip.Draining:
		status.Absence = cmp.Or(ep.Impaired, "its agent reports that it is draining")
	case ep.Health == gossip.Down:
		status.Absence, status.Failing = "its agent reports that it is down", true
	default: // A healthy endpoint can be missing only because it flaps.
		status.Absence, status.Failing = "held back, because it was announced and withdrawn too often", true
	}
	return status
}

// noteOutage tells the pool if an endpoint has just been announced as down. The pool tracks repeated outages, and would otherwise see
// only that the endpoint is removed. The caller holds s.mu.
func (s *Source) noteOutage(ep gossip.Endpoint) {
	wasDown := s.announced[ep.Addr].Health == gossip.Down
	if ep.Health == gossip.Down && !wasDown {
		s.options.Pool.NoteOutage(ep.Endpoint)
	}
}

// expireInherited drops the inherited endpoints at learnUntil. If no discovered endpoint is ready by then, apply drops them later.
func (s *Source) expireInherited(ctx context.Context) {
	if !beat.Sleep(ctx, time.Until(s.learnUntil)) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.discovered.Ready) > 0 {
		s.dropInheritedIfDue()
		s.rebuildReport()
		s.sendReport(s.latestReport)
	}
}

// dropInheritedIfDue keeps the inherited endpoints while no other is ready, because losing contact with the agents must not empty a pool.
// It needs s.mu.
func (s *Source) dropInheritedIfDue() {
	if len(s.discovered.Ready) > 0 && !time.Now().Before(s.learnUntil) {
		s.inherited = discovery.Report{}
	}
}

// rebuildReport puts the discovered and the inherited endpoints into s.latestReport. It needs s.mu.
func (s *Source) rebuildReport() {
	s.latestReport.Query = s.options.Service
	s.latestReport.Ready = discovery.Merge(s.discovered.Ready, s.inherited.Ready)
	s.latestReport.Unready = discovery.Merge(s.discovered.Unready, s.inherited.Unready)
}

func (s *Source) logWithdrawalsAndReturns(before map[string]gossip.Endpoint, endpoints []gossip.Endpoint) {
	o, pool := &s.options, s.options.Pool
	members := pool.Members()
	for _, ep := range endpoints {
		was, known := before[ep.Addr]
		if !known || (was.State == gossip.Left) == (ep.State == gossip.Left) {
			continue
		}
		log := o.Log.With("upstream", o.Upstream, "endpoint", ep.Addr, "name", balancer.LogName(ep.Name), "node", balancer.LogName(ep.Node))
		switch {
		case ep.State != gossip.Left:
			log.Info("endpoint is announced again")
		case len(members) == 0:
			log.Warn("endpoint was withdrawn, and there is no other: its clients stay, new ones are refused", "connections", pool.Connections(ep.Addr))
		case !slices.ContainsFunc(members, func(m balancer.Member) bool { return m.Addr == ep.Addr }):
			log.Info("endpoint was withdrawn", "connections", pool.Connections(ep.Addr))
		}
	}
}

// AnnouncedAs returns the health with which a live member announces an address, if one does.
func (s *Source) AnnouncedAs(addr string) (health gossip.Health, announced bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ep, known := s.announced[addr]
	return ep.Health, known && ep.State == gossip.Present
}

// Problems returns a problem for each EMQX node that runs on several hosts, and one if the endpoints are left from another service.
// A nil Source has none.
func (s *Source) Problems() []problem.Problem {
	if s == nil {
		return nil
	}
	return slices.Concat(s.clones.problems(), s.staleEndpoints())
}

// staleEndpoints returns a problem while the pool keeps the endpoints of the previous service, which no longer follow their agents.
func (s *Source) staleEndpoints() []problem.Problem {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := &s.options
	isLearning := s.announced == nil || time.Now().Before(s.learnUntil)
	isStale := !s.latestReport.IsFor(o.Service) && len(s.latestReport.Ready) > 0
	if isLearning || !isStale {
		return nil
	}
	text := fmt.Sprintf("upstream %s finds no announcement of the gossip service %s, so the last known endpoints of the service %s stay in use "+
		"until a restart", o.Upstream, o.Service, s.latestReport.Query)
	p := problem.New(problem.DiscoveryFailing, problem.UpstreamSubject(o.Upstream)+" gossip", text)
	return []problem.Problem{p.WithRemedy("correct upstreams." + o.Upstream + ".gossip, or announce the service")}
}

// warnOfProxyMismatches warns of endpoints whose announced send_proxy (PROXY protocol version, or off) differs from the upstream's.
func (s *Source) warnOfProxyMismatches(endpoints []gossip.Endpoint) {
	o, before := &s.options, s.proxyMismatches
	s.proxyMismatches = make(map[string]bool)
	for _, ep := range endpoints {
		expects := ep.Facts[announce.FactSendProxy]
		matches := expects == o.SendProxy || expects == announce.AnyProxy && o.SendProxy != "off"
		if expects == "" || matches {
			continue
		}
		s.proxyMismatches[ep.Addr] = true
		if !before[ep.Addr] {
			o.Log.Warn("the endpoint's announced send_proxy differs from the upstream's send_proxy", "upstream", o.Upstream, "endpoint", ep.Addr, "name", balancer.LogName(ep.Name),
				"node", balancer.LogName(ep.Node), "announced", expects, "send_proxy", o.SendProxy)
		}
	}
}

// Containers returns the names of the containers that endpoints run in, by address, as far as they are announced. A nil
// Source knows none.
func (s *Source) Containers() map[string]string {
	if s == nil {
		return nil
	}
	var containers map[string]string
	for _, ep := range s.options.Node.Endpoints(s.options.Service) {
		if name := ep.Facts[announce.FactContainer]; name != "" {
			if containers == nil {
				containers = make(map[string]string)
			}
			containers[ep.Addr] = name
		}
	}
	return containers
}

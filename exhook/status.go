package exhook

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// Status is a read-only snapshot of an upstream for the API and the metrics. It is refreshed every 100 ms unless the upstream is idle. Its
// lists are never nil, except Unserved.
//
// A provider is a gRPC server behind mqedge, and registers the hooks that it wants. EMQX nodes load the merged list with OnProviderLoaded.
type Status struct {
	Name         string           `json:"-"`
	Providers    []ProviderStatus `json:"-"`             // The API shows each provider with its endpoint.
	Nodes        []NodeStatus     `json:"nodes"`         // The EMQX nodes that call this upstream.
	Hooks        []HookStatus     `json:"hooks"`         // The hooks that were called or registered.
	Drift        []DriftStatus    `json:"drift"`         // The nodes whose loaded hooks differ from the registered ones.
	Waiting      int              `json:"waiting"`       // calls that wait for a provider
	EarlyWaiting int              `json:"early_waiting"` // Undelivered notifications: calls that mqedge has acknowledged early.
	Queues       []QueueStatus    `json:"queues"`        // In order of priority. A large queue of notifications is measured once a second.

	Relay grpcrelay.Stats `json:"-"` // Counts of refused calls and of clients' protocol errors.
	// Stalled is true if calls have waited for [StallTime], and none has begun or ended at a provider meanwhile.
	Stalled bool `json:"-"`
	// Unserved has the hooks in mqedge's configuration that no provider registers. It lists only hooks whose response EMQX acts on.
	Unserved []hook.Hook `json:"-"`

	expiredNonHooks  uint64            // Queued calls, other than hooks, that timed out.
	backlog          backlogStatus     // The queue of notifications.
	callsByNodeLabel map[string]uint64 // For Prometheus.
	observations     []Observation     // Whether each node has its hooks.
	clientChecks     clientChecks      // Whether hooks authenticate or authorize.
}

// ProviderStatus describes one provider.
type ProviderStatus struct {
	Address   string   `json:"-"`
	Connected bool     `json:"connected"`
	Loaded    bool     `json:"loaded"` // it has answered OnProviderLoaded of all nodes
	Nodes     []string `json:"nodes"`  // The nodes whose OnProviderLoaded it has answered.
	Hooks     []string `json:"hooks"`  // The hooks that it has registered.
	// UnknownHooks explains each name that it has registered, but that ExHook does not have. EMQX never calls such a hook.
	UnknownHooks []string `json:"unknown_hooks"`
	InFlight     int      `json:"in_flight"`
	Limit        int      `json:"limit"` // The limit for hook calls in flight. It is 0 unless the provider is overloaded.
	Calls        uint64   `json:"calls"`
	Failures     uint64   `json:"failures"`
	Seconds      float64  `json:"seconds"`    // The moving average of its response time for hooks.
	Reason       string   `json:"reason"`     // Why it gets no calls or only some, apart from its state in the pool.
	LastError    string   `json:"last_error"` // The method and status of its latest failed call.

	Since time.Time `json:"-"` // When Connected last changed.
	// ConnectError is why it is not connected, formatted by [balancer.Describe], or "".
	ConnectError string `json:"-"`
	// AdditionalConnectError is why it has recently got no additional connection although all its streams were in use, or "".
	AdditionalConnectError string `json:"-"`
	// LacksService is true if it responds to OnProviderLoaded with UNIMPLEMENTED or 404. Each ExHook version is its own gRPC service.
	LacksService bool `json:"-"`

	specs [hook.V3 + 1][]hook.Spec // Hooks in structured form, by ExHook version.
}

// NodeStatus describes one EMQX node.
type NodeStatus struct {
	Node     string `json:"name"`
	Version  string `json:"version"`
	Cluster  string `json:"cluster"`
	Protocol string `json:"protocol"`  // The ExHook version of its calls, such as "emqx.exhook.v2".
	CalledAs string `json:"called_as"` // The version in which providers get those calls, after any conversion.
	Calls    uint64 `json:"calls"`

	Hooks  NodeHooks `json:"hooks"`  // A state, such as "loaded".
	Reason string    `json:"reason"` // Why the node's hooks are missing, partial or in doubt.
}

// DriftStatus is how the hooks that a node knows of differ from those that providers register.
type DriftStatus struct {
	Node     string   `json:"node"`
	Unknown  []string `json:"unknown"`  // Registered, but not loaded by the node. Disable and enable its exhook to load them.
	Unserved []string `json:"unserved"` // Loaded, but no longer registered. mqedge gives their calls a neutral response.
}

func (u *Upstream) Status() *Status {
	s := *u.status.Load()
	s.Hooks = u.stats.hooks(s.Providers)
	s.expiredNonHooks = u.stats.expiredNonHooks.Load()
	return &s
}

func newStatus(name string) *Status {
	return &Status{Name: name, Providers: []ProviderStatus{}, Nodes: []NodeStatus{}, Drift: []DriftStatus{}, Queues: []QueueStatus{}}
}

// publishStatus builds a new snapshot for other goroutines. It runs in the event loop.
func (u *Upstream) publishStatus(now time.Time) {
	s, nodes := newStatus(u.name), u.nodes.shownInStatus()
	if u.group != nil { // It is nil if a call arrives before Run has started.
		s.Relay = u.group.Stats()
	}
	s.EarlyWaiting = u.notifications.length
	s.Waiting = u.dispatcher.waitingCalls()
	s.backlog = u.notifications.measureBacklog(now, u.status.Load().backlog)
	s.Queues = u.dispatcher.queues(s.backlog.QueueStatus)
	s.observations, s.clientChecks = u.hooks.observations()
	s.callsByNodeLabel = u.nodes.labels.update(now, nodes)
	notUnloaded := slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.unloaded() })
	for _, p := range u.providers.all {
		status := p.status(notUnloaded, now)
		status.addReason(u.providers.versionMismatchReason(p, notUnloaded))
		status.UnknownHooks = p.unknownHooksOf(notUnloaded, u.rules)
		s.Providers = append(s.Providers, status)
	}
	for _, n := range nodes {
		hooks, reason := u.hooks.hookStateOf(n)
		s.Nodes = append(s.Nodes, NodeStatus{
			Node: n.broker.Node, Version: n.broker.Version, Cluster: n.broker.Cluster, Protocol: n.version.String(),
			CalledAs: u.providers.versionInUse(n).String(), Calls: n.calls.Load(), Hooks: hooks, Reason: reason,
		})
		if d := u.hooks.driftOf(n); len(d.Unknown)+len(d.Unserved) > 0 {
			s.Drift = append(s.Drift, DriftStatus{n.broker.Node, describeHooks(d.Unknown), describeHooks(d.Unserved)})
		}
	}
	s.Unserved = u.hooks.unserved(nodes)
	s.Stalled = u.stall.observe(now, s)
	u.status.Store(s)
}

func (p *provider) status(nodes []*node, now time.Time) ProviderStatus {
	s := ProviderStatus{
		Address: p.addr, Connected: p.ready, InFlight: p.inFlight(), Calls: p.totalCalls, Failures: p.failedCalls, Seconds: p.latency.Seconds(),
		Nodes: []string{}, Hooks: []string{}, Reason: p.reason(now), Since: p.readyChangedAt,
	}
	if p.limit.enforced {
		s.Limit = p.limit.size
	}
	if p.lastFailure.method != "" {
		s.LastError = p.lastFailure.method[strings.LastIndexByte(p.lastFailure.method, '/')+1:] + ": " + p.lastFailure.Error()
	}
	if !p.ready && p.err != nil {
		s.ConnectError = balancer.Describe(p.err)
	}
	if err := p.additional.err; err != nil {
		s.AdditionalConnectError = balancer.Describe(err)
	}
	for _, n := range nodes {
		hookLoad := p.hookLoads[n.slot]
		if hookLoad.state == loadSucceeded {
			s.Nodes = append(s.Nodes, n.broker.Node)
		}
		s.addReason(hookLoad.problem)
		s.LacksService = s.LacksService || hookLoad.lacksVersion
		if hookLoad.state == loadInFlight {
			s.addReason(reasonNoAnswerYet)
		}
	}
	s.Loaded = p.ready && len(s.Nodes) == len(nodes)
	for v := hook.V1; v <= hook.V3; v++ {
		if p.hasRegisteredHooks(v) {
			s.specs[v] = hook.Valid(p.versions.negotiatedFor(v), p.hookSpecs[v])
			for _, name := range describeHooks(s.specs[v]) {
				if text := p.versions.negotiatedFor(v).String() + " " + name; !slices.Contains(s.Hooks, text) {
					s.Hooks = append(s.Hooks, text)
				}
			}
		}
	}
	return s
}

// unknownHooksOf returns the unknown hooks for the versions that the nodes speak. The provider is not asked again for any other version, so
// its list for that version may be outdated.
func (p *provider) unknownHooksOf(nodes []*node, r *rules) []string {
	all := []string{}
	for v, unknown := range p.unknownHooks {
		if slices.ContainsFunc(nodes, func(n *node) bool { return r.preferredVersion(n.version) == hook.Version(v) }) {
			all = append(all, unknown...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// addReason appends text, which may be empty, to Reason. It skips duplicates, because most nodes have the same trouble with a provider.
func (p *ProviderStatus) addReason(text string) {
	switch {
	case p.Reason == "":
		p.Reason = text
	case !strings.Contains(p.Reason, text):
		p.Reason += "; " + text
	}
}

const reasonNoAnswerYet = "has not answered OnProviderLoaded yet"

// reason returns why a provider is not connected. For a connected one, it returns the progress of its [trial] after an ejection, or "".
func (p *provider) reason(now time.Time) string {
	switch {
	case p.ready:
		return p.trial.reason()
	case (p.conn != nil || p.dialling) && p.err == nil: // An earlier error stays until an attempt succeeds.
		return "connecting"
	case p.err != nil:
		text := "not connected: " + p.err.Error()
		if wait := p.nextDialAt.Sub(now); wait > 0 {
			text += fmt.Sprintf(", next try in %v", max(wait.Round(100*time.Millisecond), 100*time.Millisecond))
		}
		return text
	}
	return "not connected yet"
}

func describeHooks(specs []hook.Spec) []string {
	all := make([]string, 0, len(specs))
	for _, s := range specs {
		text := s.Name
		if len(s.Topics) > 0 {
			text += " (" + strings.Join(s.Topics[:min(len(s.Topics), 10)], ", ")
			if len(s.Topics) > 10 {
				text += ", …"
			}
			text += ")"
		}
		all = append(all, text)
	}
	return all
}

package hookgate

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/records"
)

// Kind is that of the records about EMQX nodes. Older versions pass them on without reading them.
const Kind = "node_hooks"

const (
	// reportLifetime is how long a node is remembered without news of it. A report is renewed after renewAfter.
	reportLifetime = 24 * time.Hour
	renewAfter     = time.Hour

	// awaitLoad is how long a node is excluded while its next OnProviderLoaded is overdue. EMQX sends one when it starts, and repeats a
	// failed one every minute by default. After this time the node probably calls a process that this one does not hear from.
	awaitLoad = 5 * time.Minute
)

// report is the value of a record. Other versions read it, so its format must stay compatible.
type report struct {
	subject
	Cluster  string     `json:"cluster,omitempty"`
	Source   netip.Addr `json:"source,omitzero"`
	At       time.Time  `json:"at,omitzero"` // The time of the observation.
	Missing  bool       `json:"missing,omitempty"`
	Unloaded bool       `json:"unloaded,omitempty"`
	Probed   bool       `json:"probed,omitempty"`  // An edge has probed the node's endpoints since the observation.
	Stopped  bool       `json:"stopped,omitempty"` // None of them accepts connections.
	Lapses   time.Time  `json:"lapses,omitzero"`   // The node is not excluded after this time. Zero means never.

	// Member and Observer are hashes of who made the observation: see [Gate.self] and [Config]. Older versions leave them out.
	Member   uint32 `json:"member,omitempty"`
	Observer uint32 `json:"observer,omitempty"`
	// FirstLoad is when the node first loaded hooks that check nobody. It is zero if they were first noticed in another way.
	FirstLoad time.Time `json:"first_load,omitzero"`
	// Retired means that the hooks are not served any more. Older versions ignore it, so Missing is cleared when the exclusion ends.
	Retired bool `json:"retired,omitempty"`

	// Properties of the record.
	until time.Time
	local bool
}

// subject identifies a report. The hooks that check clients are reported separately, because a node can have several exhook entries, and
// a call of message.publish says nothing about the entry that authenticates.
type subject struct {
	Node   string `json:"node"`
	Checks bool   `json:"checks,omitempty"` // The report is about hooks that include client.authenticate or client.authorize.
}

func (s subject) key() string {
	if s.Checks {
		return "checks " + s.Node
	}
	return "other " + s.Node
}

// shortName returns the part of the node's name before the @.
func (s subject) shortName() string {
	name, _, _ := strings.Cut(s.Node, "@")
	return name
}

// host returns the part of the node's name after the @.
func (s subject) host() string {
	_, host, _ := strings.Cut(s.Node, "@")
	return canonical(host)
}

// excludes reports whether the node must get no new clients.
func (r report) excludes(now time.Time) bool {
	return r.Checks && r.Missing && (r.Lapses.IsZero() || now.Before(r.Lapses))
}

// ended reports whether the node is neither known to have the hooks nor expected to.
func (r report) ended() bool { return r.Retired && !r.Missing }

func (r report) reason() string {
	if r.Unloaded {
		return "EMQX node " + r.Node + " has unloaded its hooks"
	}
	return "EMQX node " + r.Node + " has failed to load its hooks"
}

// read returns the reports that apply. A node has a local and a shared record if gossip.share has changed.
func (g *Gate) read(now time.Time) map[subject]report {
	reports := make(map[subject]report)
	for _, record := range g.o.Store.List(Kind, now) {
		var r report
		if !record.Applies(now) || json.Unmarshal(record.Value, &r) != nil || !record.Local && g.config.Member == nil {
			continue
		}
		r.until, r.local = record.Until, record.Local
		if other, found := reports[r.subject]; !found || cmp.Or(r.At.Compare(other.At), r.until.Compare(other.until)) > 0 {
			reports[r.subject] = r
		}
	}
	return reports
}

// write stores a report. If the store refuses it, the report still applies in this step, and the next step tries again.
func (g *Gate) write(r report, now time.Time) {
	r.until, r.local = now.Add(reportLifetime), !g.shares(r.subject)
	g.reports[r.subject] = r
	value, err := json.Marshal(r)
	if err == nil {
		_, err = g.o.Store.Write(records.Record{Kind: Kind, Key: r.key(), Local: r.local, Value: value, Until: r.until}, now)
	}
	if err != nil && now.Sub(g.complained) >= time.Minute {
		g.complained = now
		g.o.Log.Warn("the state of an EMQX node's hooks cannot be stored or shared", "node", r.Node, "error", err)
	}
}

// shares reports whether other members get the reports about a node. A name such as emqx@127.0.0.1 means another node on each host.
func (g *Gate) shares(s subject) bool {
	return g.config.Member != nil && (!isLoopback(s.host()) || g.member().Addr().IsLoopback())
}

// self identifies this member, also after a restart. It is 0 while the process has no gossip address.
func (g *Gate) self() uint32 {
	if member := g.member(); member.IsValid() {
		return hash(g.config.Host + " " + member.String())
	}
	return 0
}

// hash shortens a name, so that a report fits into a record. It is never 0.
func hash(name string) uint32 { return uint32(xxhash.Sum64String(name)) | 1 }

// exchange writes the observations that are newer than their reports, and tells the observers what the reports add to them.
func (g *Gate) exchange(now time.Time) {
	latest := make(map[subject]report)
	for name, observer := range g.config.Observers {
		for _, o := range observer.Observations() {
			s := g.subjectOf(o)
			switch r := g.reports[s]; {
			case !o.Missing:
			case !r.Missing && r.At.After(o.At):
				observer.NodeLoadedElsewhere(o, r.At)
				continue
			case r.Missing && r.Probed && !o.At.After(r.At):
				observer.NodeRuns(o, !r.Stopped)
			}
			// A node lacks its hooks as long as one of several upstreams says so.
			if other, found := latest[s]; !found || o.Missing && !other.Missing || o.Missing == other.Missing && o.At.After(other.At) {
				latest[s] = g.reportOf(s, o, name)
			}
		}
	}
	for s, r := range latest {
		switch stored, found := g.reports[s]; {
		case g.isNews(r, now):
			g.write(r, now)
		case found && stored.Member == 0 && r.Member != 0: // Without an owner, nobody could retire it.
			stored.Member, stored.Observer = r.Member, r.Observer
			g.write(stored, now)
		}
	}
}

// subjectOf returns what an observation is about. A sidecar that has never reached a provider does not know the hooks, but all nodes of
// an EMQX cluster have the same.
func (g *Gate) subjectOf(o exhook.Observation) subject {
	s := subject{Node: o.Node, Checks: o.ChecksClients}
	if !o.HooksKnown {
		for _, other := range g.reports {
			s.Checks = s.Checks || other.Checks && !other.ended() && other.Cluster == o.Cluster
		}
	}
	return s
}

func (g *Gate) reportOf(s subject, o exhook.Observation, observer string) report {
	// The times are compared with those of other processes, so they must not have a monotonic reading.
	r := report{subject: s, Cluster: o.Cluster, Source: o.Source.Unmap(), At: o.At.Round(0), Missing: o.Missing, Unloaded: o.Unloaded}
	r.Member, r.Observer = g.self(), hash(observer)
	if stored, found := g.reports[s]; found {
		r.FirstLoad = stored.FirstLoad
	} else if !o.Missing && !s.Checks {
		r.FirstLoad = o.LoadedAt.Round(0)
	}
	if member := g.member().Addr(); r.Source.IsLoopback() && member.IsValid() && !member.IsLoopback() {
		r.Source = member // A sidecar has the address of its node.
	}
	if r.Missing && !r.Unloaded {
		r.Lapses = r.At.Add(awaitLoad)
	}
	return r
}

// isNews reports whether r must replace the stored report. The calls of a node that is known to have its hooks only renew it.
func (g *Gate) isNews(r report, now time.Time) bool {
	stored, found := g.reports[r.subject]
	switch {
	case !found:
		return now.Sub(r.At) < reportLifetime
	case stored.Retired, stored.local && g.shares(r.subject): // The hooks are served again, or sharing has begun since.
		return !r.At.Before(stored.At)
	case !r.At.After(stored.At):
		return false
	}
	// Members that see different sources must not overwrite each other's report at every call.
	moved := r.Source != stored.Source && r.At.Sub(stored.At) > time.Minute
	return r.Missing || stored.Missing || moved || stored.isOld(now)
}

func (r report) isOld(now time.Time) bool { return r.until.Sub(now) < reportLifetime-renewAfter }

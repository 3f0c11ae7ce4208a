package hookgate

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"strings"
	"time"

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

// host returns the part of the node's name after the @.
func (s subject) host() string {
	_, host, _ := strings.Cut(s.Node, "@")
	return canonical(host)
}

// excludes reports whether the node must get no new clients.
func (r report) excludes(now time.Time) bool {
	return r.Checks && r.Missing && (r.Lapses.IsZero() || now.Before(r.Lapses))
}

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
	return g.config.Member != nil && (!isLoopback(s.host()) || g.member().IsLoopback())
}

// exchange writes the observations that are newer than their reports, and tells the observers what the reports add to them.
func (g *Gate) exchange(now time.Time) {
	latest := make(map[subject]exhook.Observation)
	for _, observer := range g.config.Observers {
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
				latest[s] = o
			}
		}
	}
	for s, o := range latest {
		if r := g.reportOf(s, o); g.isNews(r, now) {
			g.write(r, now)
		}
	}
}

// subjectOf returns what an observation is about. A sidecar that has never reached a provider does not know the hooks, but all nodes of
// an EMQX cluster have the same.
func (g *Gate) subjectOf(o exhook.Observation) subject {
	s := subject{Node: o.Node, Checks: o.ChecksClients}
	if !o.HooksKnown {
		for _, other := range g.reports {
			s.Checks = s.Checks || other.Checks && other.Cluster == o.Cluster
		}
	}
	return s
}

func (g *Gate) reportOf(s subject, o exhook.Observation) report {
	// The times are compared with those of other processes, so they must not have a monotonic reading.
	r := report{subject: s, Cluster: o.Cluster, Source: o.Source.Unmap(), At: o.At.Round(0), Missing: o.Missing, Unloaded: o.Unloaded}
	if member := g.member(); r.Source.IsLoopback() && member.IsValid() && !member.IsLoopback() {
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
	case stored.local && g.shares(r.subject): // Sharing has begun since.
		return !r.At.Before(stored.At)
	case !r.At.After(stored.At):
		return false
	}
	// Members that see different sources must not overwrite each other's report at every call.
	moved := r.Source != stored.Source && r.At.Sub(stored.At) > time.Minute
	return r.Missing || stored.Missing || moved || stored.isOld(now)
}

func (r report) isOld(now time.Time) bool { return r.until.Sub(now) < reportLifetime-renewAfter }

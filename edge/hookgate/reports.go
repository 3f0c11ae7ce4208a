package hookgate

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/records"
)

// The kinds of the records about EMQX nodes. Versions that do not know a kind pass its records on without reading them.
const (
	Kind = "node_hooks"
	// HostKind is for subjects with a Host. Released versions would ignore that field, and match the name on any host.
	HostKind = "host_node_hooks"
)

// Kinds returns the kinds of the records that the gate shares.
func Kinds() []string { return []string{Kind, HostKind} }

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
	// Load is the node's latest load at any member. It is zero if that is unknown, and while the hooks are missing.
	Load exhook.Load `json:"load,omitzero"`
	// Retired means that the hooks are not served any more. Older versions ignore it, so Missing is cleared when the exclusion ends.
	Retired bool `json:"retired,omitempty"`
	// Replaced means that the report has ended because another node has got the endpoints. Only released versions set it.
	Replaced bool `json:"replaced,omitempty"`
	// OnlyAuthorizes means that the hooks include client.authorize, but not client.authenticate. Older versions leave it out.
	OnlyAuthorizes bool `json:"authz_only,omitempty"`

	// Properties of the record.
	until time.Time
	local bool
}

// excludes reports whether the node must get no new clients.
func (r report) excludes(now time.Time) bool {
	return r.Checks && r.Missing && (r.Lapses.IsZero() || now.Before(r.Lapses))
}

// hasStoppedSince reports whether a probe has found the node stopped since the observation, even if something responds again by now.
func (r report) hasStoppedSince() bool { return r.Stopped || r.Unloaded && !r.Lapses.IsZero() }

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
	for _, record := range slices.Concat(g.o.Store.List(Kind, now), g.o.Store.List(HostKind, now)) {
		var r report
		if !record.Applies(now) || json.Unmarshal(record.Value, &r) != nil || !record.Local && g.config.Member == nil {
			continue
		}
		r.until, r.local = record.Until, record.Local
		if record.Kind == Kind { // A loopback name was then reported on this host, by an older version or before gossip began.
			r.Host = g.hostOfCaller(r.Node, r.Source)
		}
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
	g.store(records.Record{Kind: r.kind(), Key: r.key(), Local: r.local, Until: r.until}, r.Node, r, now)
}

// store writes a record about a node with a value in JSON, and logs a failure.
func (g *Gate) store(record records.Record, node string, value any, now time.Time) {
	var err error
	if record.Value, err = json.Marshal(value); err == nil {
		_, err = g.o.Store.Write(record, now)
	}
	if err != nil && now.Sub(g.complained) >= time.Minute {
		g.complained = now
		g.o.Log.Warn("the state of an EMQX node's hooks cannot be stored or shared", "node", node, "error", err)
	}
}

// owns reports whether this member has made the observation of a report.
func (g *Gate) owns(r report) bool { return r.local || r.Member != 0 && r.Member == g.self() }

// self identifies this member, also after a restart. It is 0 while the process has no gossip address.
func (g *Gate) self() uint32 {
	if member := g.member(); member.IsValid() {
		return hash(g.config.Host + " " + member.String())
	}
	return 0
}

// hash shortens a name, so that a report fits into a record. It is never 0.
func hash(name string) uint32 { return uint32(xxhash.Sum64String(name)) | 1 }

func (r report) isOld(now time.Time) bool { return r.until.Sub(now) < reportLifetime-renewAfter }

package admin

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy"
)

// The answers are made of the snapshots of the packages that own the state: a field that is added there is in the API. The types here
// join what several packages know of one thing. Their lists and maps are never nil, since the API promises [] and {} and never null.
//
// A type that is embedded must not have a method MarshalJSON: it would be used for the whole.

// Status is the answer of /api/v1/status: all that one screen shows.
type Status struct {
	Version      Version         `json:"version"`
	Host         string          `json:"host"` // the name of the host
	Limits       limits.Usage    `json:"limits"`
	Ready        bool            `json:"ready"`
	Reason       string          `json:"reason"` // why not ready, or what is missing all the same
	Listeners    []Listener      `json:"listeners"`
	Upstreams    []Upstream      `json:"upstreams"`
	Members      []gossip.Member `json:"members"`
	Announced    announce.Status `json:"announced"`
	Drains       Drains          `json:"drains"`
	Certificates []Certificate   `json:"certificates"`
	Reconnecting int             `json:"reconnecting_clients"`    // client ids that reconnect unusually often
	FailedReload *FailedReload   `json:"failed_reload,omitempty"` // until a reload succeeds
	Problems     []string        `json:"problems,omitempty"`      // The failures of components, as text. Attention includes them.
	Attention    []Problem       `json:"attention,omitzero"`      // The list of problems. It is nil only if the edge is too old to have one.
	Upgrade      *upgrade.Report `json:"upgrade,omitempty"`       // the latest one
	Time         time.Time       `json:"time"`                    // of the answer

	Successors []container.Process `json:"successors,omitempty"` // They wait in other containers. The first one takes over in an upgrade or a stop.
}

// Problem is one entry of /api/v1/problems.
type Problem = problem.Problem

// Reload is the answer of /api/v1/reload.
type Reload struct {
	Reloaded  bool `json:"reloaded"`
	Unchanged bool `json:"unchanged,omitempty"` // The configuration equals the previous one. The files that it names were read again.

	Changes  []string `json:"changes,omitempty"`  // One line for each key that differs, without secrets.
	Warnings []string `json:"warnings,omitempty"` // Those that `mqedge check` prints for the file, and one for each upstream without endpoints.
	Problems []string `json:"problems,omitempty"` // As in the status, just after the reload.
}

// FailedReload says why the configuration in force is not the one in the file.
type FailedReload struct {
	At       time.Time `json:"at"`
	Problems []string  `json:"problems"`
}

// Drains is the answer of /api/v1/drains.
type Drains = maintenance.Drains

// DrainedEndpoint is an endpoint that was drained by hand.
type DrainedEndpoint = maintenance.DrainedEndpoint

// Listener returns the listener of this name, or an error that lists the others.
func (s Status) Listener(name string) (Listener, error) {
	var names []string
	for _, l := range s.Listeners {
		if l.Name == name {
			return l, nil
		}
		names = append(names, l.Name)
	}
	return Listener{}, fmt.Errorf("there is no listener %.80q: there are %s", name, known(names))
}

// Endpoint returns the endpoint of an upstream that has this address.
func (s Status) Endpoint(upstream, address string) (Endpoint, bool) {
	for _, u := range s.Upstreams {
		for _, e := range u.Endpoints {
			if u.Name == upstream && e.Address == address {
				return e, true
			}
		}
	}
	return Endpoint{}, false
}

// HasEndpoint reports whether an endpoint has this address, name or host.
func (s Status) HasEndpoint(which string) bool {
	return slices.ContainsFunc(s.Upstreams, func(u Upstream) bool {
		return slices.ContainsFunc(u.Endpoints, func(e Endpoint) bool {
			return e.Address == which || e.Name == which || balancer.IsOnHost(e.Address, which)
		})
	})
}

// Version is the answer of /api/v1/version.
type Version struct {
	Version string    `json:"version"`
	Commit  string    `json:"commit"` // "" when the build recorded none
	Go      string    `json:"go"`
	Started time.Time `json:"started"` // when this process did

	// Older versions report neither of these paths.
	Program    string `json:"program,omitempty"`     // The file that an upgrade starts. A container has none.
	ConfigFile string `json:"config_file,omitempty"` // The file that reloads and upgrades read.
}

// Listener is one entry of /api/v1/listeners.
type Listener struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses"` // as bound: port 0 is resolved
	Protocol  string   `json:"protocol"`
	TLS       bool     `json:"tls"`
	Upstream  string   `json:"upstream"`
	Accepts   []string `json:"accepts,omitempty"` // by TLS, although it is insecure

	MaxConnections int `json:"max_connections"` // 0 = no limit
	proxy.Stats
	Shares *maintenance.Shares `json:"shares,omitempty"` // of routes that have some
}

// Upstream is one entry of /api/v1/upstreams.
type Upstream struct {
	Name      string         `json:"name"`
	Protocol  string         `json:"protocol"`
	Accepts   []string       `json:"accepts,omitempty"` // by TLS to endpoints, although it is insecure
	Endpoints []Endpoint     `json:"endpoints"`
	ExHook    *exhook.Status `json:"exhook,omitempty"` // of an upstream that knows hooks

	Delivery *delivery.Result `json:"delivery,omitempty"` // Only an upstream with a delivery check has it.

	// DiscoveryError says why the pods cannot be followed through the Kubernetes API. The endpoints may then be out of date.
	DiscoveryError string `json:"discovery_error,omitempty"`

	// UnmatchedNodes are EMQX nodes that would get clients without their hooks, because their endpoints are not certain.
	UnmatchedNodes []hookgate.Unmatched `json:"unmatched_nodes,omitempty"`

	Removed    bool `json:"removed,omitempty"` // It is not in the configuration any more, but still has connections.
	Rebalances bool `json:"rebalances"`        // endpoints that return get their share of the clients; else only as clients connect again
}

// Endpoint is one address of an Upstream.
type Endpoint struct {
	State  State `json:"state"`  // See [Endpoint.Decide].
	Health State `json:"health"` // Whether it works, also while it is draining or withheld: up, down or unknown.
	balancer.EndpointStatus
	journal.EndpointTotals
	Absent    string                 `json:"absent,omitempty"`    // Why it is not in the pool any more, although it has connections or is a pod.
	Failing   bool                   `json:"-"`                   // It is absent because it does not work, and not on purpose.
	Container string                 `json:"container,omitempty"` // that it is announced to be in
	Provider  *exhook.ProviderStatus `json:"provider,omitempty"`  // of gRPC calls

	// Announcement is the state in which a live gossip member announces this address: up, down or draining, or else [NotAnnounced]. It is
	// empty if the upstream does not use gossip, or if the endpoint is not in the pool.
	Announcement string `json:"announcement,omitempty"`
}

// NotAnnounced is the Announcement of an endpoint that no live member announces.
const NotAnnounced = "none"

// Responses returns how long the endpoint takes to respond to CONNECT or to calls, and how many of those it has got.
func (e *Endpoint) Responses() (seconds float64, total uint64) {
	if e.Provider != nil {
		return e.Provider.Seconds, e.Provider.Calls
	}
	return e.AnswerSeconds, e.ConnectsTotal
}

// Certificate is one entry of /api/v1/certificates.
type Certificate struct {
	certs.CertificateStatus
	Listeners []string `json:"listeners"` // and upstreams that use it
	Error     string   `json:"error"`     // why a newer file was not taken, or an authority has issued none; the rest describes what is in use

	ACME *acme.Status `json:"acme,omitempty"` // of a certificate that an authority issues
}

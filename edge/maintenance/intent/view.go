package intent

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/edge/maintenance/locate"
)

// View is the configuration and the pools of an edge at one moment.
type View struct {
	Member bool          // The process is a member of gossip.
	Shared bool          // It also shares drains, shares, bans and rebalances with other edges.
	Over   time.Duration // How long an eviction takes unless its command says otherwise.

	NoDevices bool // The process has only gRPC listeners, for example an agent that serves hooks.

	Upstreams []Upstream // Ordered by name.
	Listeners []Listener // Ordered by name, without removed ones.

	// Locate says where addresses lead. It reads from the system, so it is called only for drains. It may be nil.
	Locate func() locate.Map
}

// Upstream is an upstream with the state of its pool.
type Upstream struct {
	Name string
	// Sources are where its endpoints come from: addresses, DNS names and services. A new upstream that has a source of a removed one is the
	// same upstream under another name.
	Sources []string
	// Removed is set if the upstream is not in the configuration any more but may still have connections.
	Removed bool
	// OtherService is set if its endpoints are known not to be brokers.
	OtherService bool
	// RebalanceRate is how many connections automatic rebalancing closes in a second. It is 0 if that is off.
	RebalanceRate int
	Endpoints     []Endpoint
}

// Endpoint is an endpoint that is in a pool, still has connections, or is unready: announced by discovery but not in the pool, like a pod
// that fails its readiness probe.
type Endpoint struct {
	Address, Name string
	Node          string
	Source        string // Where it comes from, as in the status. It is empty if no source has it any more.
	Connections   int
	Absent        bool // It is not in the pool any more.
	Down          bool // Its clients must leave, because it fails a check and on_down or on_split says so.
	Failing       bool // It fails an active or a passive check, whatever that means for its clients.
	Outside       bool // Its node is outside its cluster.
	Unreachable   bool // A delivery check cannot connect to its node.
	Discovery     discovery.Presence
	Pod           string // The UID of its pod, if Kubernetes lists one at its address.
}

// inPoolOrUnready reports whether the endpoint still exists: an unready one can return to the pool.
func (e Endpoint) inPoolOrUnready() bool { return !e.Absent || e.Discovery == discovery.Announced }

func (e Endpoint) label() label { return label{e.Name, e.Node} }

func (e Endpoint) subject(upstream string) Subject {
	return Subject{Place{upstream, e.Address}, e.Name, e.Node}
}

// Listener is a listener with those of its routes that have a share.
type Listener struct {
	Name      string
	Addresses []string // A new listener that has an address of a removed one is the same listener under another name.
	Routed    bool     // It has routes, with or without shares.
	Routes    []ShareRoute
}

// ShareRoute is a route with a share.
type ShareRoute struct {
	Name     string // The route's conditions apart from the share.
	Upstream string
	InFile   int  // The share in the configuration file, in thousandths of a percent.
	Settable bool // `mqedge route` can set its share. Of a listener's routes to one upstream, at most one is settable.
}

// Upstream returns the upstream with this name, or nil.
func (v *View) Upstream(name string) *Upstream {
	if i := slices.IndexFunc(v.Upstreams, func(u Upstream) bool { return u.Name == name }); i >= 0 {
		return &v.Upstreams[i]
	}
	return nil
}

// endpoints returns all endpoints. It marks those of a removed upstream as absent, even if discovery offers their address to another one.
func (v *View) endpoints() map[Place]Endpoint {
	all := make(map[Place]Endpoint)
	for _, u := range v.Upstreams {
		for _, e := range u.Endpoints {
			if u.Removed {
				e.Absent = true
				e.Discovery = discovery.Unknown
			}
			all[Place{u.Name, e.Address}] = e
		}
	}
	return all
}

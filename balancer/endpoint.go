package balancer

import "time"

// Endpoint is an address that connections may be sent to, from the configuration or from discovery.
type Endpoint struct {
	Addr           string // host:port; identifies the endpoint
	Name           string // optional, for display; discovered endpoints may share a name
	Weight         uint32 // relative to the other endpoints; 0 means 1
	MaxConnections int    // 0 or less means no limit
	Backup         bool   // used only when no primary endpoint is available
	Source         string // where the endpoint was found, for display, such as "static"

	// Node names the EMQX node that the endpoint belongs to. The node's other ports have the same Node, in any upstream. If it is empty,
	// the endpoint counts as a node by itself.
	Node string `json:",omitempty"`

	// EMQXName is EMQX's own node name, as far as the source knows it: NAME@HOST, only NAME, or "". The pool only copies it to the status.
	EMQXName string `json:",omitempty"`

	// Terminating means that the endpoint still works but is about to end. It is a last resort, after backups and impaired endpoints.
	Terminating bool `json:",omitempty"`

	// Impaired is a reason to doubt that the endpoint works, such as a paused container, or "". An impaired endpoint keeps its connections,
	// but no client is moved to it. It gets new clients only if no primary or backup endpoint is available.
	Impaired string `json:",omitempty"`
}

// Policy is how one of the available endpoints is chosen. All policies except First respect weights.
type Policy string

const (
	// RoundRobin gives every endpoint its exact share over one cycle, spread evenly over the cycle.
	RoundRobin Policy = "round_robin"
	// LeastConn takes the endpoint with the fewest connections for its weight, and alternates between equals.
	LeastConn Policy = "least_conn"
	// RandomTwo draws two endpoints and takes the one with fewer connections for its weight. Its cost does not depend on the number of
	// endpoints, and independent edges (mqedge instances) do not all choose the same endpoint.
	RandomTwo Policy = "random_two"
	// Hash keeps the connections of one [PickInfo].Key together: every edge that knows the same endpoints, in any order, takes the same one,
	// and after a failure the same next one. When an endpoint disappears, only its own keys move, and they return with it. Connections
	// without a key use RandomTwo.
	Hash Policy = "hash"
	// First takes the first available endpoint in the order of [Pool.Update]. It is always [Options].Strict.
	First Policy = "first"
)

// Options are the settings that a reload may change. The zero value is least_conn without passive health.
type Options struct {
	Policy      Policy        // empty or unknown means LeastConn
	MaxFails    int           // failures within FailTimeout that eject an endpoint; 0 or less turns passive health off
	FailTimeout time.Duration // the window of MaxFails, and the probe interval while ejected; 0 or less means 10 s, as in nginx

	// MaxEjected prevents an ejection that would leave more than this percentage of the endpoints out of use. Overloaded endpoints also
	// refuse connections, and ejecting them would make the overload worse. An endpoint is still ejected if it cannot be reached, or if it
	// fails its probes while another endpoint responds. 0 or less means 50.
	MaxEjected int

	// BalanceFactor is how many times its fair share of the connections an endpoint may have before Hash skips it. Small shares vary more
	// by chance, so an endpoint may always exceed its share by 16/(BalanceFactor-1) connections. Values up to 1 mean 1.25.
	BalanceFactor float64

	// Strict makes Hash keep a key on its endpoint while that endpoint works and has capacity, so that all edges agree. It turns off the
	// rules that depend on one edge's observations: BalanceFactor, SlowStart, and avoiding an endpoint after a failure or an unanswered SYN.
	Strict bool

	SlowStart SlowStart

	// Trials makes the caller's own test, instead of a probe, restore an endpoint that was ejected for refusals; see [Pool.TakeTrial].
	Trials bool

	// OnChange is called when an endpoint is taken out of use because of its health, or is restored; a drain alone does not call it. It is
	// called without locks, on the goroutine that reported a connection or changed the pool. So it must not block, and calls may overlap.
	OnChange func(Change)
}

// Change reports that an endpoint is taken out of use, is out of use for another reason, or is restored.
type Change struct {
	Upstream string
	Address  string
	Name     string // as in [Endpoint]
	Node     string // as in [Endpoint]
	Up       bool   // The endpoint is in use again.
	Leaving  bool   // It works, but its response to the active health check asks for no new connections.
	Drained  bool   // It is drained by a command, or its pod is terminating.
	Reason   string
}

func (o Options) withDefaults() Options {
	if unknown := o.Policy.constructor() == nil; unknown {
		o.Policy = LeastConn
	}
	strictHash := o.Policy == Hash && o.Strict
	o.Strict = o.Policy == First || strictHash
	if o.Strict {
		o.SlowStart = SlowStart{}
	}
	if o.FailTimeout <= 0 {
		o.FailTimeout = 10 * time.Second
	}
	if o.MaxEjected <= 0 {
		o.MaxEjected = 50
	}
	if !(o.BalanceFactor > 1) { // This form also replaces NaN.
		o.BalanceFactor = 1.25
	}
	o.MaxFails = max(o.MaxFails, 0)
	return o
}

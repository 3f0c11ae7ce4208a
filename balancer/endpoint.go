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

	// Terminating means that the endpoint still works but is about to end. It is picked only if no other endpoint can be, not even a backup.
	Terminating bool `json:",omitempty"`

	// Impaired is why the source doubts that the endpoint works, or "". An impaired endpoint keeps its connections. It is picked only if no
	// primary or backup endpoint can be, and no client is moved to it.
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
	// endpoints, and independent edges that use it do not all choose the same endpoint.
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

	// MaxEjected limits ejections for refused connections or failed probes: afterwards, at most this percentage of the endpoints may be out
	// of use. Both are also signs of overload, which fewer endpoints would make worse. The limit does not protect an endpoint that cannot
	// be reached, or that fails its probes while another endpoint responds. 0 or less means 50.
	MaxEjected int

	// BalanceFactor is how many times its fair share of the connections an endpoint may have before Hash skips it. Small shares vary more
	// by chance, so there is also a minimum margin, which is 64 connections at 1.25. Values up to 1 mean 1.25.
	BalanceFactor float64

	// Strict makes Hash keep a key on its endpoint for as long as that works and has capacity. BalanceFactor and SlowStart then do not apply,
	// nor is an endpoint avoided after a recent failure or an unanswered SYN. All of these depend on what one edge has seen at one moment.
	Strict bool

	SlowStart SlowStart

	// Trials means that a probe does not restore an endpoint that was ejected for refusing connections. It only allows the caller to test the
	// endpoint with [Pool.TakeTrial].
	Trials bool

	// OnChange is called when health takes an endpoint out of use or restores it. It is called without locks, on the goroutine that reported
	// a connection or changed the pool. So it must not block, and calls may overlap.
	OnChange func(Change)
}

// Change reports that an endpoint is taken out of use, is out of use for another reason, or is restored.
type Change struct {
	Upstream string
	Address  string
	Name     string // as in [Endpoint]
	Node     string // as in [Endpoint]
	Up       bool   // The endpoint is in use again.
	Leaving  bool   // It works, but has told its check that it wants no new connections.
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

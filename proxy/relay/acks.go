package relay

import "time"

// Acks is the TCP acknowledgement state of one connection to an endpoint, as [ProbeEndpoints] returns it. It shows whether the endpoint's
// host is reachable, because the kernel there acknowledges even if the endpoint's process is stopped.
type Acks struct {
	Known      bool          // False while the [Pair] is detached or changes loops, after it has ended, and outside Linux.
	Silence    time.Duration // The time since the latest acknowledgement.
	Unanswered int           // The TCP keepalive probes and retransmissions since then.
}

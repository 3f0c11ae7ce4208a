package relay

import "time"

// Acks say how an endpoint's kernel has responded on one connection. It responds even if the endpoint's process is stopped.
type Acks struct {
	Known      bool          // It is false while a pair is moved, after it has ended, and on other systems than Linux.
	Silence    time.Duration // The time since the latest acknowledgement.
	Unanswered int           // The probes and retransmissions since then.
}

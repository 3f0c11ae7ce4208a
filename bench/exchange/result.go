package exchange

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/bench/stats"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Result is what has happened to the connections and their messages.
type Result struct {
	Clients   []string // their ids
	Kept      int      // connections that were open until Close
	Cut       int      // messages that were on their way when their connection ended
	Faults    []Fault  // in the order in which they were noticed
	Quiet     Latency  // messages that no upgrade has touched
	Upgrading Latency  // messages that were on their way during an upgrade
}

// Fault is the end of a connection, or something wrong with a message.
type Fault struct {
	What          What
	At            time.Duration // since all connections are open; of a lost message, when it was sent
	Client        string        // id
	Kind          Kind
	Local, Remote netip.AddrPort // addresses of the client and of mqedge
	Detail        string
}

func (f Fault) String() string {
	return fmt.Sprintf("%.3f s: %s: %s, %s from %s: %s", f.At.Seconds(), f.What, f.Client, f.Kind, f.Local, f.Detail)
}

// What is a type of fault.
type What string

const (
	None       What = ""
	Closed     What = "closed"     // a connection
	Lost       What = "lost"       // a message that has not returned, although the connection is open
	Duplicated What = "duplicated" // a message that returned more than once
	Reordered  What = "reordered"  // a message that returned after a later one
	Unanswered What = "unanswered" // exchanges of QoS 1 or 2 without their last packet
)

// Count returns the number of faults of a type.
func (r Result) Count(w What) int {
	return slicesx.Count(r.Faults, func(f Fault) bool { return f.What == w })
}

// Latency is the time from sending a message until it has returned.
type Latency struct {
	Messages           int64
	P50, P999, Longest time.Duration
}

type latencies struct {
	all     stats.Histogram
	count   atomic.Int64
	longest atomic.Int64
}

func (l *latencies) record(d time.Duration) {
	l.all.Record(d)
	l.count.Add(1)
	for old := l.longest.Load(); int64(d) > old && !l.longest.CompareAndSwap(old, int64(d)); old = l.longest.Load() {
	}
}

func (l *latencies) summary() Latency {
	return Latency{Messages: l.count.Load(), P50: l.all.Quantile(0.5), P999: l.all.Quantile(0.999), Longest: time.Duration(l.longest.Load())}
}

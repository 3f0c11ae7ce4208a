package evict

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// conn is a connection that ends as soon as it is closed.
type conn struct {
	info        served.Info
	destination string
	revoked     bool
	closedAt    time.Duration // Since the start of the test.
	reason      string
	rig         *rig

	obstacle   string
	transient  bool
	subscribed time.Time
	began      time.Time               // Of its latest live move.
	attempts   int                     // Of live moves.
	done       func(served.MoveResult) // Set during one.
}

func (c *conn) Info() served.Info           { return c.info }
func (c *conn) Destination() (string, bool) { return c.destination, true }
func (c *conn) Misplaced() bool             { return true }
func (c *conn) Revoked() bool               { return c.revoked }
func (c *conn) Obstacle() string            { return c.obstacle }

func (c *conn) Traits() group.Client {
	return group.Client{ClientID: c.info.ClientID, Endpoint: c.info.Endpoint}
}

func (c *conn) Prospect() served.Prospect {
	return served.Prospect{Transient: c.transient, Subscribed: c.subscribed}
}

func (c *conn) Move(_ string, done func(served.MoveResult)) {
	c.attempts++
	c.began = c.rig.now
	if c.done = done; c.rig.onMove != nil {
		c.finish(c.rig.onMove(c))
	}
}

// finish ends a live move.
func (c *conn) finish(result served.MoveResult) {
	switch result.Outcome {
	case served.Moved:
		c.info.Endpoint = result.Endpoint
	case served.Ended:
		c.info.State = served.Closing
	}
	c.done(result)
	c.done = nil
}

func (c *conn) Close(reason string, _ time.Duration) {
	if c.info.State == served.Closing && !c.revoked {
		c.rig.t.Errorf("%s was closed twice", c.info.ClientID)
	}
	c.info.State, c.reason, c.closedAt = served.Closing, reason, c.rig.now.Sub(c.rig.began)
}

// rig is a reconciler with a data path and a clock.
type rig struct {
	t *testing.T
	*Reconciler
	began, now time.Time

	conns      []*conn
	scans      int
	broken     map[string]bool // Upstreams without an endpoint that works, and endpoints that do not work.
	separate   bool            // The endpoints share no sessions.
	stateless  bool            // They keep none.
	share      int             // The fair share of each endpoint.
	goals      []Goal
	conditions Conditions

	moveLive bool
	onMove   func(*conn) served.MoveResult // If it is nil, live moves last until the test finishes them.
}

func newRig(t *testing.T) *rig {
	began := time.Unix(1_800_000_000, 0)
	r := &rig{t: t, began: began, now: began, broken: make(map[string]bool)}
	r.Reconciler = New(r, &Tracker{}, rand.New(rand.NewPCG(1, 2)))
	return r
}

func (r *rig) Conns() iter.Seq[served.Conn] {
	r.scans++
	return func(yield func(served.Conn) bool) {
		for _, c := range r.conns {
			if !yield(c) {
				return
			}
		}
	}
}

func (r *rig) Takes(upstream string) bool { return !r.broken[upstream] }

func (r *rig) Offers(p intent.Place) (string, bool) { return p.Address, !r.broken[p.Address] }

func (r *rig) SharesSessions(string) bool { return !r.separate }

func (r *rig) KeepsSessions(intent.Place) (keeps, known bool) { return !r.stateless, true }

func (r *rig) MovesLive(string) bool { return r.moveLive }

func (r *rig) Surplus(string, bool) (map[string]int, string) {
	surplus := make(map[string]int)
	for _, address := range []string{"a:1", "b:1"} {
		if n := r.open(address) - r.share; n > 0 {
			surplus[address] = n
		}
	}
	return surplus, ""
}

// connect adds clients of the upstream emqx. Each is a millisecond younger than the one before.
func (r *rig) connect(address string, n int) []*conn {
	for range n {
		i := len(r.conns)
		r.conns = append(r.conns, &conn{rig: r, destination: "emqx", info: served.Info{
			State: served.Open, Listener: "front", Upstream: "emqx", Endpoint: address, ClientID: fmt.Sprint("dev-", i), Key: uint64(i + 1),
			Since: r.began.Add(time.Duration(i)*time.Millisecond - time.Hour),
		}})
	}
	return r.conns[len(r.conns)-n:]
}

func (r *rig) open(address string) (n int) {
	for _, c := range r.conns {
		if c.info.State != served.Closing && c.info.Endpoint == address {
			n++
		}
	}
	return n
}

func (r *rig) wantOpen(address string, want int) {
	r.t.Helper()
	if got := r.open(address); got != want {
		r.t.Errorf("after %v, %s has %d connections, want %d", r.now.Sub(r.began), address, got, want)
	}
}

// run reconciles ten times a second.
func (r *rig) run(d time.Duration) {
	for end := r.now.Add(d); r.now.Before(end); r.now = r.now.Add(100 * time.Millisecond) {
		var goals []Goal
		for _, g := range r.goals {
			if g.Connections = r.open(g.Place.Address); g.Place.Address == "" || g.Connections > 0 {
				goals = append(goals, g)
			}
		}
		r.Reconcile(goals, r.conditions, r.now)
	}
}

// arrive reports the next attempt of each closed client. An empty address is a refusal.
func (r *rig) arrive(address string) {
	for _, c := range r.conns {
		if c.info.State == served.Closing {
			r.tracker.Arrived(served.Arrival{Key: c.info.Key, At: r.now, Upstream: "emqx", Endpoint: address})
		}
	}
}

func drainOf(address string, over time.Duration) Goal {
	return Goal{ID: "drain " + address, Reason: reason.EndpointDrained, Time: over, Place: intent.Place{Upstream: "emqx", Address: address}, ByHand: true, Live: true, Cluster: "emqx"}
}

func rebalanceOf(r intent.Rebalance) Goal {
	r.Upstream = "emqx"
	return Goals(&intent.State{Rebalances: []intent.Rebalance{r}}, 0)[0]
}

package maintenance

import (
	"encoding/json"
	"maps"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/records"
)

const (
	// queryInterval is the minimum time between two queries about one command, and between two requests for arrivals.
	queryInterval = 400 * time.Millisecond
	// reportLifetime is how long a report counts after its query was sent.
	reportLifetime = 3 * time.Second
	// waitMemory is how long a command counts as waiting after its latest query.
	waitMemory = 10 * time.Second
	// maxWaits limits the commands about which this edge asks others at one time.
	maxWaits = 256
)

// message is what edges send each other. One of its fields is set. Later versions may add fields, and others ignore them.
type message struct {
	Query    *query            `json:"query,omitempty"`
	Report   *queryResponse    `json:"report,omitempty"`
	Fetch    *arrivalsRequest  `json:"fetch,omitempty"`
	Arrivals *arrivalsPage     `json:"arrivals,omitempty"`
	Count    *forecastRequest  `json:"count,omitempty"`
	Kick     *kickRequest      `json:"kick,omitempty"`
	Forecast *forecastResponse `json:"forecast,omitempty"` // The response to Count and to Kick.
}

// query asks an edge for its report on a command.
type query struct {
	Command intent.Command `json:"command"`
	Sent    time.Time      `json:"sent"` // By the clock of the sender, which gets it back.
	// Records are those of the command. They are sent to an edge that gossip has not reached.
	Records []records.Record `json:"records,omitempty"`
}

type queryResponse struct {
	Command intent.Command `json:"command"`
	Sent    time.Time      `json:"sent"` // That of the query.
	Report
}

// exchange is the state of the messages between edges. The lock of the coordinator guards it.
type exchange struct {
	waits    map[intent.Command]*waiting
	queried  time.Time         // When a command has last asked for the report of this edge.
	fetched  time.Time         // When this edge has last asked the others for arrivals.
	cursors  map[string]cursor // How far it has read their logs, by member.
	followed map[string]uint64 // The stamps of the shares that it has reported on, by key.

	forecasts map[uint64]chan<- forecastResponse // The dry runs and kicks that wait for other edges, by the ID of their request.
}

// waiting is a command that waits on this edge.
type waiting struct {
	sent      time.Time
	responses map[string]queryResponse // By member.
}

func newExchange() exchange {
	return exchange{
		waits: make(map[intent.Command]*waiting), cursors: make(map[string]cursor), followed: make(map[string]uint64),
		forecasts: make(map[uint64]chan<- forecastResponse),
	}
}

// waitFor returns the wait of a command, which it adds if necessary. It returns nil if too many commands wait. It first forgets the commands that have
// not asked for waitMemory.
func (x *exchange) waitFor(command intent.Command, now time.Time) *waiting {
	maps.DeleteFunc(x.waits, func(_ intent.Command, w *waiting) bool { return now.Sub(w.sent) > waitMemory })
	if w := x.waits[command]; w != nil {
		return w
	}
	if len(x.waits) >= maxWaits {
		return nil
	}
	w := &waiting{responses: make(map[string]queryResponse)}
	x.waits[command] = w
	return w
}

// Receive handles a message of another member.
func (c *Coordinator) Receive(from string, data []byte, now time.Time) {
	var m message
	if err := json.Unmarshal(data, &m); err != nil {
		c.o.Log.Warn("ignoring an invalid message from another edge", "member", from, "error", err)
		return
	}
	switch {
	case m.Fetch != nil:
		c.send(from, message{Arrivals: c.arrivals.page(*m.Fetch, now)})
	case m.Count != nil:
		c.send(from, message{Forecast: &forecastResponse{ID: m.Count.ID, EdgeForecast: c.countClients(m.Count.Target, now)}})
	case m.Kick != nil:
		c.send(from, message{Forecast: c.serveKick(m.Kick, now)})
	default:
		c.receiveWithLock(from, m, now)
	}
}

// receiveWithLock takes c.mu, and handles the messages that need it throughout. It ignores them until the coordinator is configured.
func (c *Coordinator) receiveWithLock(from string, m message, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.configured {
		return
	}
	switch {
	case m.Query != nil:
		c.serveQuery(from, m.Query, now)
	case m.Report != nil:
		c.takeReport(from, m.Report)
	case m.Arrivals != nil:
		c.takeArrivals(from, m.Arrivals, now)
	case m.Forecast != nil:
		c.takeResponse(*m.Forecast)
	}
}

// serveQuery stores the shared drains that come with a query, and responds with the report of this edge. c.mu is held.
func (c *Coordinator) serveQuery(from string, q *query, now time.Time) {
	for _, r := range q.Records {
		isDrain := r.Kind == intent.KindDrain || r.Kind == intent.KindHostDrain
		if isDrain && !r.Local {
			c.o.Store.Merge(r, now)
		}
	}
	c.send(from, message{Report: &queryResponse{q.Command, q.Sent, c.report(q.Command, now)}})
}

// takeReport keeps the report of another edge for the command that waits for it, unless that edge has responded to a later query. c.mu is held.
func (c *Coordinator) takeReport(from string, r *queryResponse) {
	w := c.exchange.waits[r.Command]
	if w == nil {
		return
	}
	outdated := r.Sent.Before(w.responses[from].Sent)
	if !outdated {
		w.responses[from] = *r
	}
}

func (c *Coordinator) send(member string, m message) {
	data, _ := json.Marshal(m) // This cannot fail for these types.
	c.o.Peers.Send(member, data)
}

// ask sends a query about a command to the other edges, unless one has just been sent. It returns their latest responses. c.mu is held.
func (c *Coordinator) ask(command intent.Command, peers []peer, now time.Time) map[string]queryResponse {
	w := c.exchange.waitFor(command, now)
	if w == nil {
		return nil
	}
	if now.Sub(w.sent) < queryInterval {
		return w.responses
	}
	w.sent = now
	maps.DeleteFunc(w.responses, func(name string, _ queryResponse) bool { return !containsPeer(peers, name) })
	for _, p := range peers {
		if p.role != reporting || p.Dead {
			continue
		}
		q := &query{Command: command, Sent: now}
		if w.responses[p.Name].State == Unaware {
			q.Records = c.book(now).Records(command)
		}
		c.send(p.Name, message{Query: q})
	}
	return w.responses
}

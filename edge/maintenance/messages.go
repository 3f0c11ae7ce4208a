package maintenance

import (
	"encoding/json"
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
	Find     *findRequest      `json:"find,omitempty"`
	Fitness  *forecastRequest  `json:"fitness,omitempty"`
	Forecast *forecastResponse `json:"forecast,omitempty"` // The response to Count, Kick, Find and Fitness.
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

// Receive handles a message of another member.
func (c *Coordinator) Receive(from string, data []byte, now time.Time) {
	var m message
	if err := json.Unmarshal(data, &m); err != nil {
		c.o.Log.Warn("ignoring an invalid message from another edge", "member", from, "error", err)
		return
	}
	switch {
	case m.Fetch != nil:
		c.roster.send(from, message{Arrivals: c.arrivals.page(*m.Fetch, now)})
	case m.Count != nil:
		c.roster.send(from, message{Forecast: &forecastResponse{ID: m.Count.ID, EdgeForecast: c.exchange.countClients(m.Count.Target, now)}})
	case m.Kick != nil:
		c.roster.send(from, message{Forecast: c.serveKick(m.Kick, now)})
	case m.Find != nil:
		c.roster.send(from, message{Forecast: c.exchange.serveFind(m.Find)})
	case m.Fitness != nil:
		c.roster.send(from, message{Forecast: c.exchange.serveFitness(m.Fitness, now)})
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
		c.waiter.takeReport(from, m.Report)
	case m.Arrivals != nil:
		c.elsewhere.take(from, m.Arrivals, now)
	case m.Forecast != nil:
		c.exchange.takeResponse(*m.Forecast)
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
	c.roster.send(from, message{Report: &queryResponse{q.Command, q.Sent, c.report(q.Command, now)}})
}

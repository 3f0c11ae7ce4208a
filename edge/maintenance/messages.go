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
	// reportLifetime is how long a report stays valid after its query was sent.
	reportLifetime = 3 * time.Second
	// waitIdleTimeout is the time after which a `mqedge drain --wait` that has stopped polling counts as gone.
	waitIdleTimeout = 10 * time.Second
	// maxWaits limits the drain commands about which this edge queries others at one time.
	maxWaits = 256
)

// message is what edges send each other. One of its fields is set. Newer versions may add fields, which older versions ignore.
type message struct {
	Query    *query            `json:"query,omitempty"`    // Asks for the progress of a drain.
	Report   *queryResponse    `json:"report,omitempty"`   // The response to Query.
	Fetch    *arrivalsRequest  `json:"fetch,omitempty"`    // Asks which clients have recently connected; see [arrivalLog].
	Arrivals *arrivalsPage     `json:"arrivals,omitempty"` // The response to Fetch.
	Count    *targetRequest    `json:"count,omitempty"`    // Asks what a drain would do.
	Kick     *kickRequest      `json:"kick,omitempty"`
	Find     *findRequest      `json:"find,omitempty"`
	Fitness  *targetRequest    `json:"fitness,omitempty"`
	Forecast *exchangeResponse `json:"forecast,omitempty"` // Despite its name, the response to all of Count, Kick, Find and Fitness.
}

// query asks an edge how far it is with a drain command.
type query struct {
	Command intent.Command `json:"command"`
	Sent    time.Time      `json:"sent"` // By the sender's clock. The response echoes it.
	// Records are the command's records, for an edge to which gossip has not delivered them yet.
	Records []records.Record `json:"records,omitempty"`
}

type queryResponse struct {
	Command intent.Command `json:"command"`
	Sent    time.Time      `json:"sent"` // Copied from the query.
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
		forecast := c.exchange.countClients(m.Count.Target, now)
		c.roster.send(from, message{Forecast: &exchangeResponse{ID: m.Count.ID, EdgeForecast: forecast}})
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
		c.waiter.storeReport(from, m.Report)
	case m.Arrivals != nil:
		c.peerArrivals.applyPage(from, m.Arrivals, now)
	case m.Forecast != nil:
		c.exchange.deliverResponse(*m.Forecast)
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
	c.roster.send(from, message{Report: &queryResponse{Command: q.Command, Sent: q.Sent, Report: c.ownReport(q.Command, now)}})
}

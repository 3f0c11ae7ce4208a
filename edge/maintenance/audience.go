package maintenance

import (
	"context"
	"maps"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// countTimeout is how long the other edges may take to count their clients. It is shorter than the time limit of the commands.
const countTimeout = 3 * time.Second

// audience is the members of gossip as a command sees them.
type audience struct {
	self  string // The host of this edge. It is empty without gossip.
	edges []peer // The other edges that the command concerns.
	// These are as in [Progress].
	uncounted, presumedAgents []string
}

// audienceOf sorts the other members into the edges that a command concerns, the edges that it does not reach, and the presumed agents.
func (r roster) audienceOf(b *intent.Book, local bool) audience {
	a := audience{self: r.ownHost(), uncounted: []string{}}
	commandIsShared := b.View.Shared && !local
	for _, p := range r.peers(b.Now) {
		switch {
		case p.role == presumedAgent:
			if !p.Dead && !local {
				a.presumedAgents = append(a.presumedAgents, p.Host)
			}
		case commandIsShared && p.followsCommands():
			a.edges = append(a.edges, p)
		default:
			a.uncounted = append(a.uncounted, p.Host)
		}
	}
	return a
}

// override returns the result of a command that forces a move or cancels a rebalance.
func (a audience) override() *Override {
	o := &Override{TooOld: []string{}}
	for _, p := range a.edges {
		if !p.knowsForce && p.role != undecided {
			o.TooOld = append(o.TooOld, p.Host)
		}
	}
	return o
}

// askAll sends a request to each of the members, which may repeat, and returns their responses in the same order. The state is [Silent] for
// those that have not responded in time.
func (c *Coordinator) askAll(ctx context.Context, members []string, request func(i int, id uint64) message) []forecastResponse {
	open := make(map[uint64]int) // The indexes of the requests without a response, by their ID.
	responses := make(chan forecastResponse, len(members))
	c.mu.Lock()
	for i := range members {
		id := c.o.Random.Uint64()
		open[id] = i
		c.forecasts[id] = responses
	}
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		maps.DeleteFunc(c.forecasts, func(_ uint64, to chan<- forecastResponse) bool { return to == responses })
	}()
	all := make([]forecastResponse, len(members))
	for id, i := range open {
		all[i].State = Silent
		c.roster.send(members[i], request(i, id))
	}
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	for len(open) > 0 {
		select {
		case r := <-responses:
			if i, found := open[r.ID]; found {
				all[i] = r
				delete(open, r.ID)
			}
		case <-ctx.Done():
			return all
		}
	}
	return all
}

// takeResponse passes the response of another edge to the command that waits for it. c.mu is held.
func (c *Coordinator) takeResponse(r forecastResponse) {
	select {
	case c.forecasts[r.ID] <- r:
	default: // The command has given up.
	}
}

// countState says whether this process has all connections of the edge, and so can count them. c.mu is held.
func (c *Coordinator) countState() ReportState {
	process := c.o.Process()
	inCharge := c.configured && !c.frozen
	if !inCharge || process.mayLackConnections() {
		return Upgrading
	}
	return Complete
}

package maintenance_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// The invariants.
const (
	lastCommandHolds = "every edge obeys the last command that has reached it"
	closesHaveGoals  = "every close has a current goal"
	closesAreGuarded = "a client is evicted only if it has somewhere to go"
	goalsAreMet      = "goals are met once a destination works"
	drainsEnd        = "once a destination works, a drain with a few dead or rejected devices ends, or if it was interrupted, names --force"
	fewAreLockedOut  = "an outage of the user database costs a few devices, whoever else logs in"
	closesStop       = "closes stop when the goals are met"
	waitIsTruthful   = "--wait never succeeds falsely"
	lossIsTold       = "--wait never succeeds after an edge has seen that a session was lost"
	waitSucceeds     = "without faults, --wait sees all clients return"
	sameOutcome      = "a reload or an upgrade changes no outcome"
	liveIsAllowed    = "only drains, withdrawals and rebalances move a client live, and only within its upstream"
	noFlapping       = "a client has at most five failed live moves in a minute"
	originIsFit      = "no client moves live from a node that is known to be hung, or to end its session"
	timeIsKept       = "a withdrawal keeps its time, however slow live moves are"
	timeCostsNobody  = "an operator's drain disconnects no client because its live move is slow"
	noErrors         = "nothing fails"
)

// checkIntents compares what a process has put in force with the commands that have reached it. So edges that have met agree.
func (p *process) checkIntents() {
	e, w := p.edge, p.edge.w
	for _, b := range w.brokers {
		if want, _ := p.wantsDrained(b); p.drained[b.index] != want {
			w.violate(lastCommandHolds, "%s is drained on %s: %t, want %t", b.name, p.name, !want, want)
		}
	}
	if want := p.wantsShare(); p.share != want {
		w.violate(lastCommandHolds, "the share on %s is %d, want %d", p.name, p.share, want)
	}
	for _, c := range w.clients[:bannableClients] {
		if want := p.wantsBanned(c); p.bans(c, e.now()) != want {
			w.violate(lastCommandHolds, "%s is banned on %s: %t, want %t", c.id, p.name, !want, want)
		}
	}
	if p == e.process {
		p.releaseDuties()
	}
}

// releaseDuties forgets the rebalances that are done, and the evicted clients for which nobody waits any more.
func (p *process) releaseDuties() {
	e, w := p.edge, p.edge.w
	for s, owes := range e.owesRebalance {
		// A rebalance leaves alone the clients that would go to another upstream, so it may be unable to finish.
		rerouted := func(c *conn) bool { return c.broker.side == side(s) && c.demands().share }
		e.owesRebalance[s] = owes && !slices.ContainsFunc(p.conns, rerouted) && (e.upgrading() || p.surplus(side(s)) != [brokerCount]int{})
	}
	for _, c := range w.clients {
		if c.left != nil && c.left.process.edge == e && !p.awaits(c.left.broker) {
			c.left = nil
		}
	}
	// An edge cannot tell what it has seen to one that takes it for dead, or has not heard of it yet.
	w.losses = slices.DeleteFunc(w.losses, func(l loss) bool {
		m := e.members[l.witness.index]
		unheard := l.witness != e && (m.Dead || m.boots != l.boots)
		return l.left.process.edge == e && (!p.awaits(l.left.broker) || unheard)
	})
}

// awaits reports whether the operator relies on the return of the clients that were evicted from a broker. Nobody does if no broker is left for them.
func (p *process) awaits(b *broker) bool {
	drained, _ := p.wantsDrained(b)
	_, allDrained := p.destination(b.side)
	return drained && !allDrained
}

// checkLeave is called when the product closes a connection or begins to move it live.
func (w *world) checkLeave(c *conn, why string) {
	p, b, d := c.process, c.broker, c.demands()
	justified := map[string]bool{
		reason.Kicked:          d.ban,
		reason.EndpointDrained: d.drain || d.withdrawal,
		reason.EndpointDown:    d.down,
		reason.Shutdown:        p == p.edge.leaving,
		reason.Rerouted:        d.share,
		reason.Rebalanced:      p.latest(rebalanceVerb, int(b.side)) != nil && !w.rebalancesEnded && p.hadSurplus[b.side][b.index] > 0,
	}
	switch {
	case !justified[why] || c.state != served.Open:
		w.violate(closesHaveGoals, "%s has closed %s at %s as %s", p.name, c.client.id, b.name, why)
	case why != reason.Shutdown && !c.mayLeave(d):
		w.violate(closesAreGuarded, "%s has closed %s at %s as %s", p.name, c.client.id, b.name, why)
	}
	w.lastClose = w.now
}

// checkClose is called when the product closes a connection.
func (w *world) checkClose(c *conn, why string) {
	p, b, d := c.process, c.broker, c.demands()
	w.checkLeave(c, why)
	w.seen[why]++
	if why != reason.Rebalanced {
		w.lastEviction = w.now
		c.client.evictions++
	}
	// A process that an upgrade has replaced cannot tell the new one which clients it closes, so --wait does not cover their return.
	if c.client.persistent && !d.ban && p.awaits(b) && p == p.edge.process {
		c.client.left = c
	}
}

// checkSuccess is called when a wait has succeeded, after which the operator switches the brokers off.
func (w *world) checkSuccess(drain *command) {
	for _, l := range w.losses {
		if w.vouchesFor(drain, l.left) {
			w.violate(lossIsTold, "%s has seen that the session of %s stayed on %s", l.witness.host, l.left.client.id, l.left.broker.name)
		}
	}
	for _, c := range w.clients {
		if c.conn != nil && w.vouchesFor(drain, c.conn) {
			w.violate(waitIsTruthful, "%s is still connected to %s through %s", c.id, c.conn.broker.name, c.conn.process.name)
		}
		if c.left != nil && (c.expiry == 0 || w.now.Sub(c.evicted) < c.expiry) && w.vouchesFor(drain, c.left) {
			w.violate(waitIsTruthful, "%s, which %s has evicted, still has its session on %s", c.id, c.left.process.name, c.left.broker.name)
		}
	}
}

// vouchesFor reports whether the success of a drain says anything about a connection.
func (w *world) vouchesFor(drain *command, c *conn) bool {
	enabled := slices.ContainsFunc(w.commands[drain.index:], func(later *command) bool { return later.enable && later.about(drainVerb, c.broker.index) })
	if enabled || !drain.about(drainVerb, c.broker.index) { // A report may be older than a later command.
		return false
	}
	// The other exceptions are edges that were declared dead, and restarted ones that have not been heard of yet.
	e := c.process.edge
	m := drain.edge.members[e.index]
	return e == drain.edge || !drain.local && !m.Dead && m.boots == e.boots
}

// unmetGoal describes something that an edge could do and has not done yet. It returns "" if there is nothing.
func (w *world) unmetGoal() string {
	for _, e := range w.edges {
		if e.upgrading() || e.leaving != nil {
			return e.host + " is still upgrading"
		}
		if e.owesRebalance != [2]bool{} {
			return e.host + " has not finished a rebalance"
		}
		for _, c := range e.process.conns {
			if d := c.demands(); d != (demands{}) && c.mayLeave(d) {
				return fmt.Sprintf("%s is still connected to %s through %s despite %+v", c.client.id, c.broker.name, e.host, d)
			}
		}
	}
	return ""
}

// settle runs without new events until all goals are met, and nothing has been closed for longer than the product pauses between two searches.
func (w *world) settle() {
	const (
		quiet = 7 * time.Second
		limit = 3 * time.Minute // An eviction that refusals have paused may need several trials.
	)
	for start := w.now; w.violation == ""; {
		w.tick()
		unmet := w.unmetGoal()
		switch {
		case unmet == "" && w.now.Sub(w.lastClose) >= quiet && len(w.waits) == 0:
			return
		case w.now.Sub(start) < limit:
		case w.now.Sub(w.lastClose) < quiet:
			w.violate(closesStop, "connections are still being closed after %v", limit)
		default:
			w.violate(goalsAreMet, "after %v, %s", limit, unmet)
		}
	}
}

// wait is `mqedge drain --wait`.
type wait struct {
	command *command
	id      string
	judge   maintenance.Wait
}

func (w *world) pollWaits() {
	const timeout = 35 * time.Second
	w.waits = slices.DeleteFunc(w.waits, func(x *wait) bool {
		e := x.command.edge
		progress, err := e.process.coordinator.Progress(x.id, e.now())
		w.must(err)
		progress = x.judge.Complete(progress)
		verdict := x.judge.Judge(progress, e.now())
		name := [...]string{"waiting", "done", "ended", "unreported", "not back", "session lost"}[verdict]
		w.logf("command %d is %s: %v", x.command.index, name, progress)
		w.seen[name]++
		switch verdict {
		case maintenance.Waiting:
			return w.now.Sub(x.command.at) > timeout
		case maintenance.Done:
			w.checkSuccess(x.command)
		case maintenance.Lost:
			if !w.sessionMissed {
				w.violate(waitSucceeds, "command %d has found a lost session, although every client has found its own", x.command.index)
			}
		case maintenance.NotBack, maintenance.Unreported:
			if !w.chaotic && !slices.ContainsFunc(w.clients, func(c *client) bool { return c.conn == nil }) {
				w.violate(waitSucceeds, "command %d is %s, although all clients are connected", x.command.index, name)
			}
		}
		w.verdicts = append(w.verdicts, name)
		return true
	})
}

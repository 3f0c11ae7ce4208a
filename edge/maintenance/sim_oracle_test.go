package maintenance_test

import (
	"slices"
	"time"
)

// This file says what the commands of the operator mean. It uses only the history of the model, and nothing of the product.

type verb int

const (
	drainVerb verb = iota // It is also the verb of enable.
	shareVerb
	banVerb // It is also the verb of the end of a ban.
	rebalanceVerb
)

// command is something that the operator has asked for.
type command struct {
	index int
	verb  verb
	edge  *modelEdge
	at    time.Time
	local bool
	// subjects has a bit for each broker, client or side that the command is about.
	subjects uint32

	enable, keep  bool
	last          [2]bool // By side: no broker that exists was left undrained on its edge.
	share, inFile int
	until         time.Time // The end of a ban, by the clock of its edge.
}

func (c *command) about(v verb, subject int) bool { return c.verb == v && c.subjects&(1<<subject) != 0 }

// knowledge is a set of commands.
type knowledge uint64

func (k knowledge) has(c *command) bool { return k&(1<<c.index) != 0 }

func (p *process) learn(c *command) {
	p.knows |= 1 << c.index
	for s := range p.edge.owesRebalance {
		// An edge that has restarted may learn of a rebalance for the second time, and a later one may have replaced it.
		if c.about(rebalanceVerb, s) && p.edge.boots == 1 && p.latest(rebalanceVerb, s) == c {
			p.edge.owesRebalance[s] = true
		}
	}
}

// ambiguous reports whether the edges could order a new command before an earlier one about the same subject. That is so if its edge has not heard of the
// other, and the clocks differ by more than the time between them. The simulation leaves such commands out, so that the last one is always the latest in true time.
func (w *world) ambiguous(c *command) bool {
	return slices.ContainsFunc(w.commands, func(earlier *command) bool {
		return earlier.verb == c.verb && earlier.subjects&c.subjects != 0 && !c.edge.process.knows.has(earlier) && c.at.Sub(earlier.at) <= 2*maxSkew
	})
}

// latest returns the command that decides about a subject in a process, or nil. A command with --local, other than enable, holds until the next one on its own edge.
func (p *process) latest(v verb, subject int) (latest *command) {
	for _, c := range p.edge.w.commands {
		pinned := latest != nil && latest.local && !latest.enable && v != rebalanceVerb
		replaced := c.verb == shareVerb && c.inFile != p.edge.w.shareInFile
		if c.about(v, subject) && p.knows.has(c) && !replaced && (!pinned || c.edge == p.edge) {
			latest = c
		}
	}
	return latest
}

// wantsDrained reports whether a broker is to get no new clients, and whether its clients are to leave.
func (p *process) wantsDrained(b *broker) (drained, emptied bool) {
	c := p.latest(drainVerb, b.index)
	drained = c != nil && !c.enable
	return drained, drained && !c.keep
}

func (p *process) wantsShare() int {
	if c := p.latest(shareVerb, 0); c != nil {
		return c.share
	}
	return p.edge.w.shareInFile
}

// wantsBanned reports whether a client is to be kept out. A ban with --local adds to a shared one.
func (p *process) wantsBanned(client *client) bool {
	var own, shared time.Time
	for _, c := range p.edge.w.commands {
		if !c.about(banVerb, int(client.key)) || !p.knows.has(c) {
			continue
		}
		switch {
		case c.local:
			own = c.until
		case c.edge == p.edge:
			own, shared = time.Time{}, c.until
		default:
			shared = c.until
		}
	}
	return p.edge.now().Before(own) || p.edge.now().Before(shared)
}

// drainsAll reports whether every broker of a side is drained. One that is unready counts, and one that is withdrawn does not.
func (p *process) drainsAll(s side) bool {
	return !slices.ContainsFunc(p.edge.w.brokers, func(b *broker) bool {
		drained, _ := p.wantsDrained(b)
		return b.side == s && b.withdrawn.IsZero() && !drained
	})
}

// destination says whether a side has a broker for another client, and whether the operator has knowingly drained all of its brokers.
func (p *process) destination(s side) (works, allDrained bool) {
	for _, b := range p.edge.w.brokers {
		switch drained, _ := p.wantsDrained(b); {
		case b.side != s:
		case drained:
			allDrained = allDrained || p.latest(drainVerb, b.index).last[s]
		case b.withdrawn.IsZero() && !b.failing && !b.unready:
			works = true
		}
	}
	return works, allDrained && p.drainsAll(s)
}

// demands is why a connection has to leave.
type demands struct{ ban, drain, withdrawal, down, share bool }

func (c *conn) demands() (d demands) {
	p, b := c.process, c.broker
	d.ban = p.wantsBanned(c.client)
	_, d.drain = p.wantsDrained(b)
	d.withdrawal = !b.withdrawn.IsZero()
	d.down = p.edge.w.onDown && b.failing && !b.unready && c.renames == p.renames // A removed upstream has no checks.
	d.share = c.client.side(p.wantsShare()) != b.side
	return d
}

// mayLeave reports whether the guard has to let a connection go.
func (c *conn) mayLeave(d demands) bool {
	p := c.process
	works, allDrained := p.destination(c.client.side(p.wantsShare()))
	return d.ban || d.drain && allDrained || works && !p.edge.upgrading() && !p.edge.short
}

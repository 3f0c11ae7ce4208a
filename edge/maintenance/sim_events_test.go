package maintenance_test

import (
	"errors"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// bannableClients is small, so that commands often concern the same client.
const bannableClients = 2

// event is something that happens on or near an edge.
type event func(*world, *modelEdge)

// operatorEvents returns what an operator does. An event that is listed more often happens more often.
func operatorEvents() []event {
	return []event{
		(*world).drain, (*world).drain, (*world).drain, (*world).drain, (*world).enable, (*world).enable, (*world).enable,
		(*world).setShare, (*world).setShare, (*world).ban, (*world).rebalance, (*world).rebalance, (*world).toggleWithdrawal, (*world).rename, (*world).changeFile,
	}
}

// harmlessEvents returns those that must not change any outcome.
func harmlessEvents() []event {
	upgrade := func(_ *world, e *modelEdge) { e.upgrade() }
	return []event{upgrade, upgrade, func(_ *world, e *modelEdge) { e.reload() }, func(_ *world, e *modelEdge) { e.failUpgrade() }}
}

func faultEvents() []event {
	return []event{
		(*world).togglePartition, (*world).togglePartition, (*world).toggleFailure, (*world).toggleRefusal, (*world).toggleShortage,
		(*world).toggleReadiness, (*world).toggleFault, (*world).toggleFault, (*world).toggleFault,
		func(w *world, e *modelEdge) { e.restart(w.chance(50)) },
	}
}

// happen lets one of the events happen on an edge that is not being upgraded, where commands and reloads would be refused.
func (w *world) happen(events []event) {
	w.moment()
	if e := oneOf(w, w.edges...); !e.upgrading() {
		oneOf(w, events...)(w, e)
	}
}

// give runs a command, and reports whether it took effect.
func (w *world) give(c *command, run func(*maintenance.Coordinator, time.Time) error) bool {
	if c.index, c.at = len(w.commands), w.now; w.ambiguous(c) {
		w.logf("(left out)")
		return false
	}
	// The command may close connections before it returns, so the model has to know of it first.
	p := c.edge.process
	w.commands = append(w.commands, c)
	p.learn(c)
	c.last = [2]bool{p.drainsAll(blue), p.drainsAll(green)}
	w.must(run(p.coordinator, c.edge.now()))
	w.logf("(that was command %d)", c.index)
	p.checkIntents()
	return true
}

// target chooses a broker or its host. Found is false if the edge cannot know it, because it is withdrawn and has no connections.
func (w *world) target(e *modelEdge) (t intent.Target, brokers uint32, found bool) {
	b, p := oneOf(w, w.brokers...), e.process
	if w.chance(40) {
		b = w.brokers[0] // Its host has two endpoints.
	}
	found = b.withdrawn.IsZero() || p.load(p.renames)[b.index] > 0
	if w.chance(60) {
		return intent.Target{Upstream: b.side.name(p.renames), Endpoint: b.name}, 1 << b.index, found
	}
	for _, other := range w.brokers {
		if other.host == b.host {
			brokers |= 1 << other.index
		}
	}
	return intent.Target{Host: b.host}, brokers, found
}

func (w *world) how() intent.How {
	how := intent.How{Local: w.chance(15)}
	if w.chance(50) {
		how.Over = new(w.seconds(0, 10))
	}
	return how
}

func (w *world) drain(e *modelEdge) {
	t, brokers, found := w.target(e)
	if !found {
		return
	}
	how := w.how()
	how.Keep = w.chance(15)
	w.logf("%s: drain %v over %v; local: %t, keep: %t", e.host, t, how.Over, how.Local, how.Keep)
	c := &command{verb: drainVerb, edge: e, local: how.Local, subjects: brokers, keep: how.Keep}
	var change maintenance.Change
	given := w.give(c, func(co *maintenance.Coordinator, now time.Time) (err error) {
		change, err = co.Drain(t, how, now)
		return err
	})
	if given && !how.Keep && len(w.waits) < 2 {
		x := &wait{c, change.Command, maintenance.Wait{ReturnTime: maxDelay + 4*tickLength}}
		if w.chaotic {
			x.judge.ReturnTime = maxDelay / 2
		}
		w.waits = append(w.waits, x)
	}
}

func (w *world) enable(e *modelEdge) {
	t, brokers, found := w.target(e)
	if !found {
		return
	}
	c := &command{verb: drainVerb, edge: e, local: w.chance(15), subjects: brokers, enable: true}
	w.logf("%s: enable %v; local: %t", e.host, t, c.local)
	w.give(c, func(co *maintenance.Coordinator, now time.Time) error {
		_, err := co.Enable(t, c.local, now)
		return err
	})
}

func (w *world) setShare(e *modelEdge) {
	if !w.renaming() {
		w.route(e, oneOf(w, 0, 25_000, 50_000, intent.AllClients), w.chance(15))
	}
}

func (w *world) route(e *modelEdge, share int, local bool) {
	c := &command{verb: shareVerb, edge: e, local: local, subjects: 1, inFile: w.shareInFile, share: share}
	w.logf("%s: share %d instead of %d; local: %t", e.host, c.share, w.shareInFile, c.local)
	w.give(c, func(co *maintenance.Coordinator, now time.Time) error {
		_, _, err := co.SetShare(intent.Route{Listener: listener, Upstream: green.name(e.process.renames)}, c.share, w.shareInFile, c.local, now)
		return err
	})
}

func (w *world) ban(e *modelEdge) {
	client := oneOf(w, w.clients[:bannableClients]...)
	c := &command{verb: banVerb, edge: e, subjects: 1 << client.key}
	if w.chance(30) {
		w.logf("%s: unban %s", e.host, client.id)
		w.give(c, func(co *maintenance.Coordinator, now time.Time) error {
			if err := co.Unban(client.banFilter(), now); !errors.Is(err, intent.ErrNotBanned) {
				return err
			}
			co.Step(now) // The command has failed before its own step, but its deletion wakes the coordinator.
			return nil
		})
		return
	}
	lasts := time.Hour
	if w.chaotic {
		lasts = oneOf(w, 3*time.Second, 10*time.Second, lasts)
	}
	c.local, c.until = w.chance(15), e.now().Add(lasts)
	w.logf("%s: ban %s for %v; local: %t", e.host, client.id, lasts, c.local)
	w.give(c, func(co *maintenance.Coordinator, now time.Time) error {
		_, err := co.Ban(client.banFilter(), lasts, c.local, now)
		return err
	})
}

func (w *world) rebalance(e *modelEdge) {
	if w.renaming() {
		return
	}
	s, how := oneOf(w, blue, blue, green), w.how()
	w.logf("%s: rebalance %s over %v; local: %t", e.host, s.name(0), how.Over, how.Local)
	w.give(&command{verb: rebalanceVerb, edge: e, local: how.Local, subjects: 1 << s}, func(co *maintenance.Coordinator, now time.Time) error {
		_, _, err := co.Rebalance(s.name(e.process.renames), how, now)
		return err
	})
}

// renaming reports whether the edges have different names for the upstreams. A share or a rebalance with the new name would not reach all of them then.
func (w *world) renaming() bool {
	return slices.ContainsFunc(w.edges, func(e *modelEdge) bool { return e.process.renames != w.edges[0].process.renames })
}

// rename begins or continues to roll out a configuration with other names.
func (w *world) rename(first *modelEdge) {
	if !w.renaming() && first.process.renames < maxRenames {
		first.rename()
	}
	latest := slices.MaxFunc(w.edges, func(a, b *modelEdge) int { return a.process.renames - b.process.renames }).process.renames
	for _, e := range w.edges {
		if e.process.renames < latest && !e.upgrading() && w.chance(70) {
			e.rename()
		}
	}
}

// changeFile gives all edges a file with a share that it has never had, which ends the shares that were set by hand.
func (w *world) changeFile(*modelEdge) {
	if slices.ContainsFunc(w.edges, func(e *modelEdge) bool { return e.upgrading() || e.leaving != nil }) {
		return
	}
	w.shareInFile = min(w.shareInFile+25_000, intent.AllClients)
	w.logf("the file has share %d", w.shareInFile)
	for _, e := range w.edges {
		e.reload()
	}
}

func (w *world) toggleWithdrawal(*modelEdge) {
	b := w.brokers[announcedBroker]
	if b.withdrawn.IsZero() {
		b.withdrawn = w.now
	} else {
		b.withdrawn = time.Time{}
	}
	w.logf("%s is withdrawn: %t", b.name, !b.withdrawn.IsZero())
}

func (w *world) togglePartition(e *modelEdge) {
	if w.network.isolated != nil {
		w.logf("the partition heals")
		w.network.isolated = nil
		return
	}
	w.logf("%s is cut off", e.host)
	w.network.isolated = e
}

func (w *world) toggleFailure(*modelEdge) {
	b := oneOf(w, w.brokers...)
	b.failing = !b.failing
	w.logf("%s fails: %t", b.name, b.failing)
}

func (w *world) toggleReadiness(*modelEdge) {
	b := oneOf(w, w.brokers...)
	b.unready = !b.unready
	w.logf("%s is unready: %t", b.name, b.unready)
}

func (w *world) toggleRefusal(*modelEdge) {
	s := oneOf(w, blue, green)
	w.refusing[s] = !w.refusing[s]
	w.logf("%s refuses clients: %t", s.name(0), w.refusing[s])
}

func (w *world) toggleShortage(e *modelEdge) {
	e.short = !e.short
	w.logf("%s is short of memory: %t", e.host, e.short)
}

// heal ends all faults but failed checks and withdrawals, which the goals have to cope with.
func (w *world) heal() {
	w.logf("the network, the clusters and the memory recover")
	w.network.isolated, w.network.lossy, w.refusing = nil, false, [2]bool{}
	for _, e := range w.edges {
		e.short = false
	}
	for _, b := range w.brokers {
		w.setFault(b, healthy)
	}
	w.meet()
}

// age lets more time pass than any record of a command lasts unless it is prolonged.
func (w *world) age() {
	w.logf("eight days pass")
	for range 8 * 3 {
		w.now = w.now.Add(8 * time.Hour)
		w.tick()
	}
	w.rebalancesEnded = true
}

// restoreBrokers ends the failures and the withdrawal.
func (w *world) restoreBrokers() {
	w.logf("all brokers work and are announced")
	for _, b := range w.brokers {
		b.failing, b.unready, b.withdrawn = false, false, time.Time{}
	}
}

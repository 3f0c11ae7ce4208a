package demo

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// outcome is what has become of a promise.
type outcome int

const (
	promiseNotReached outcome = iota // No scene has checked the promise yet.
	promiseKept
	promiseBroken  // It is final.
	promiseSkipped // The demo's user has changed the edge before the promise was checked.
)

func (o outcome) String() string { return [...]string{"not reached", "kept", "broken", "skipped"}[o] }

// promise is something that mqedge promises, and what was measured.
type promise struct {
	text        string // Empty if this run lacks the scene.
	outcome     outcome
	measurement string
}

// promises are in the order of the scenes.
type promises struct {
	found, tls, addresses, reload, kill, ejection, comeback, added, withdrawn                     promise
	failover, rejoined, outage, migrated, live, lone, upgrade, noProblems, messages, calls, drain promise
}

func newPromises() *promises {
	p := &promises{
		found:      promise{text: "the edge learns by gossip everything that an agent announces"},
		tls:        promise{text: "every device connects through TLS"},
		addresses:  promise{text: "the brokers see each device's own address, through the PROXY protocol"},
		reload:     promise{text: "a reload under traffic ends no connection and refuses none"},
		kill:       promise{text: "the devices of a killed broker reconnect to other brokers"},
		ejection:   promise{text: "the edge finds a killed broker down"},
		comeback:   promise{text: "a broker that returns gets connections again"},
		added:      promise{text: "a broker that is announced later gets devices"},
		withdrawn:  promise{text: "the devices of a withdrawn broker move to other brokers gradually"},
		failover:   promise{text: "the hook calls of a killed hook server go to the other one"},
		rejoined:   promise{text: "a hook server that returns gets OnProviderLoaded first, and its devices again"},
		outage:     promise{text: "no hook call is lost when a hook server is killed and comes back"},
		migrated:   promise{text: "a share of the devices moves to a new cluster, and the others stay"},
		lone:       promise{text: "a node that is outside its cluster gets no devices"},
		noProblems: promise{text: "the list of problems is empty after each scene"},
		messages:   promise{text: "no QoS 1 message is lost while its connections last"},
		calls:      promise{text: "every hook call of a broker is answered correctly and in time"},
		drain:      promise{text: "a drain closes connections gradually and leaves none"},
	}
	if hasLiveMoves {
		p.live.text = "a node is drained without disconnecting its devices"
	}
	return p
}

func (p *promise) record(kept bool, format string, args ...any) {
	if p.outcome == promiseBroken {
		return // Keep the measurement of the failure.
	}
	p.outcome, p.measurement = promiseBroken, fmt.Sprintf(format, args...)
	if kept {
		p.outcome = promiseKept
	}
}

// lines returns the promise's entry in the verdict.
func (p *promise) lines() []string {
	switch p.outcome {
	case promiseKept:
		return wrap("  ✓ ", p.text+": "+p.measurement)
	case promiseBroken:
		return wrap("  ✗ ", p.text+": "+p.measurement)
	}
	return wrap("  – ", p.text+": "+p.outcome.String())
}

// all returns the promises that this run of the demo makes.
func (p *promises) all() []*promise {
	all := []*promise{
		&p.found, &p.tls, &p.addresses, &p.reload, &p.kill, &p.ejection, &p.comeback, &p.added, &p.withdrawn,
		&p.failover, &p.rejoined, &p.outage, &p.migrated, &p.live, &p.lone, &p.upgrade, &p.noProblems, &p.messages, &p.calls, &p.drain,
	}
	return slices.DeleteFunc(all, func(each *promise) bool { return each.text == "" })
}

func (p *promises) beforeShutdown() []*promise {
	return slices.DeleteFunc(p.all(), func(each *promise) bool { return each == &p.drain })
}

// skipRest marks the promises that have not been checked as skipped.
func (p *promises) skipRest() {
	for _, each := range p.all() {
		if each.outcome == promiseNotReached {
			each.outcome = promiseSkipped
		}
	}
}

// err returns an error that lists the broken promises, or nil.
func (p *promises) err(includeNotReached bool) error {
	var failed []string
	for _, each := range p.all() {
		switch {
		case each.outcome == promiseBroken:
			failed = append(failed, fmt.Sprintf("%s (%s)", each.text, each.measurement))
		case includeNotReached && each.outcome == promiseNotReached:
			failed = append(failed, each.text+" (not reached)")
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return fmt.Errorf("promises not kept: %s", strings.Join(failed, "; "))
}

// summaryOf counts the outcomes in one line, because the whole verdict does not fit on a small terminal.
func summaryOf(promises []*promise) string {
	var parts []string
	for _, o := range []outcome{promiseKept, promiseBroken, promiseNotReached, promiseSkipped} {
		n := slicesx.Count(promises, func(p *promise) bool { return p.outcome == o })
		switch {
		case n == 0:
		case o == promiseSkipped:
			parts = append(parts, fmt.Sprintf("%d %v because of your command", n, o))
		default:
			parts = append(parts, fmt.Sprintf("%d %v", n, o))
		}
	}
	return fmt.Sprintf("%d promises: %s.", len(promises), strings.Join(parts, ", "))
}

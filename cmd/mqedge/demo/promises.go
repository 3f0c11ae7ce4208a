package demo

import (
	"fmt"
	"slices"
	"strings"
)

// promise is something that mqedge promises, and what was measured.
type promise struct {
	text   string
	seen   bool
	broken bool // stays true
	figure string
}

// promises are in the order of the scenes.
type promises struct {
	found, tls, addresses, reload, kill, ejection, comeback, added, withdrawn, failover, rejoined, outage, migrated, live, lone, upgrade, calm, messages, calls, drain promise
}

func newPromises() *promises {
	p := &promises{
		found:     promise{text: "the edge learns by gossip everything that an agent announces"},
		tls:       promise{text: "every device connects through TLS"},
		addresses: promise{text: "the brokers see each device's own address, through the PROXY protocol"},
		reload:    promise{text: "a reload under traffic ends no connection and refuses none"},
		kill:      promise{text: fmt.Sprintf("the devices of a killed broker reconnect to other brokers within %v", timeout)},
		ejection:  promise{text: "the edge finds a killed broker down"},
		comeback:  promise{text: "a broker that returns gets connections again"},
		added:     promise{text: fmt.Sprintf("a broker that is announced later is in use within %v and gets devices", timeout)},
		withdrawn: promise{text: "the devices of a withdrawn broker move to other brokers gradually"},
		failover:  promise{text: fmt.Sprintf("the hook calls of a killed hook server go to the other one within %v", timeout)},
		rejoined:  promise{text: "a hook server that returns gets OnProviderLoaded first, and its devices again"},
		outage:    promise{text: "no hook call is lost when a hook server is killed and comes back"},
		migrated:  promise{text: "a share of the devices moves to a new cluster, and the others stay"},
		lone:      promise{text: "a node that is outside its cluster gets no devices"},
		calm:      promise{text: "the list of problems is empty after each scene"},
		messages:  promise{text: "no QoS 1 message is lost while its connections last"},
		calls:     promise{text: "every hook call of a broker is answered correctly and in time"},
		drain:     promise{text: "a drain closes connections gradually and leaves none"},
	}
	if hasLiveMoves {
		p.live.text = "a node is drained without disconnecting its devices"
	}
	return p
}

func (p *promise) record(kept bool, format string, args ...any) {
	if p.broken {
		return // keep the figure of the failure
	}
	p.seen, p.broken, p.figure = true, !kept, fmt.Sprintf(format, args...)
}

// all leaves out the promises without a text, which this demo does not make.
func (p *promises) all() []*promise {
	all := []*promise{
		&p.found, &p.tls, &p.addresses, &p.reload, &p.kill, &p.ejection, &p.comeback, &p.added, &p.withdrawn,
		&p.failover, &p.rejoined, &p.outage, &p.migrated, &p.live, &p.lone, &p.upgrade, &p.calm, &p.messages, &p.calls, &p.drain,
	}
	return slices.DeleteFunc(all, func(each *promise) bool { return each.text == "" })
}

// lines returns the summary.
func (p *promises) lines() []string {
	var lines []string
	for _, each := range p.all() {
		mark, figure := "✓", each.figure
		switch {
		case !each.seen:
			mark, figure = "–", "not reached"
		case each.broken:
			mark = "✗"
		}
		lines = append(lines, wrap("  "+mark+" ", each.text+": "+figure)...)
	}
	return lines
}

// err returns an error with the broken promises, and with whole also those that were not reached.
func (p *promises) err(whole bool) error {
	var failed []string
	for _, each := range p.all() {
		switch {
		case each.broken:
			failed = append(failed, fmt.Sprintf("%s (%s)", each.text, each.figure))
		case whole && !each.seen:
			failed = append(failed, each.text+" (not reached)")
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return fmt.Errorf("promises not kept: %s", strings.Join(failed, "; "))
}

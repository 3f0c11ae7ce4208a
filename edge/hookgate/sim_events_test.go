package hookgate_test

import (
	"fmt"
	"time"
)

// event makes something happen to a random node or process.
func (w *world) event() {
	b, p := oneOf(w, w.cluster...), oneOf(w, w.processes...)
	switch roll := w.random.IntN(23); {
	case roll < 10 && !b.runs:
		w.boot(b, oneOf(w, true, true, false))
	case roll < 1: // The new process has no connection whose end would reveal the restart.
		w.start(b.process)
		w.pass(w.upTo(10 * time.Second))
		w.restart(b)
	case roll < 6:
		w.restart(b)
	case roll < 10 && b.hasHooks && roll%2 == 0:
		w.unload(b)
	case roll < 10:
		w.load(b)
	case roll < 12 && p.runs():
		w.note("%s stops", p.name)
		p.stop()
	case roll < 15:
		w.start(p)
	case roll < 17:
		w.cutOff(p, !p.isCutOff)
	case roll < 18:
		w.cutOff(b.process, true)
		w.restart(b)
		w.pass(oneOf(w, time.Second, 10*time.Second, 3*time.Minute))
		w.cutOff(b.process, false)
	case roll < 19:
		w.drain(b, !b.drained)
	case roll < 20:
		w.cutPower()
	default:
		w.repair()
		w.pass(w.upTo(settleTime))
	}
}

// restart stops a node, and usually starts it again, too soon for the health check or not.
func (w *world) restart(b *broker) {
	if isGraceful := oneOf(w, true, false, false); isGraceful && b.hasHooks {
		w.unload(b)
		w.pass(w.upTo(time.Second))
	}
	w.kill(b)
	w.pass(oneOf(w, 0, 2*time.Second, 10*time.Second))
	if isReplaced := w.random.IntN(4) == 0; isReplaced {
		b.mu.Lock()
		b.name = fmt.Sprint("emqx", len(w.trace), "@", b.ip)
		b.mu.Unlock()
	}
	if staysDown := w.random.IntN(5) == 0; !staysDown {
		w.boot(b, oneOf(w, true, false))
	}
}

func (w *world) kill(b *broker) {
	w.note("%s stops", b.name)
	b.set(&b.hasHooks, false)
	b.set(&b.runs, false)
	b.process.relay.hangUp(b.caller())
}

func (w *world) boot(b *broker, withHooks bool) {
	w.note("%s starts", b.name)
	b.set(&b.booting, true)
	b.set(&b.runs, true)
	w.pass(w.upTo(maxBootGap))
	b.set(&b.booting, false)
	if withHooks {
		w.load(b)
	}
}

// load gives a node its hooks, if its relay runs.
func (w *world) load(b *broker) {
	if !b.hasHooks && b.process.runs() {
		w.note("%s loads its hooks", b.name)
		b.process.relay.load(b.caller())
		b.set(&b.hasHooks, true)
	}
}

func (w *world) unload(b *broker) {
	w.note("%s unloads its hooks", b.name)
	b.set(&b.hasHooks, false)
	b.process.relay.unload(b.caller())
	b.process.relay.hangUp(b.caller())
	for _, p := range w.processes {
		b.staleUnload[p] = b.process.gossips
	}
}

func (w *world) cutOff(p *process, isCutOff bool) {
	w.note("%s has lost gossip: %t", p.name, isCutOff)
	p.isCutOff = isCutOff
}

func (w *world) drain(b *broker, drained bool) {
	w.note("%s is drained: %t", b.name, drained)
	b.drained = drained
	for _, p := range w.processes {
		for _, v := range p.views {
			p.pools[v.upstream.name].SetDrains(v.upstream.drains())
		}
	}
}

// cutPower stops everything, and starts it in a random order. A node that starts before its relay has no hooks.
func (w *world) cutPower() {
	w.note("the power is cut")
	for _, p := range w.processes {
		p.stop()
	}
	for _, b := range w.cluster {
		w.kill(b)
	}
	w.pass(oneOf(w, time.Second, 3*time.Minute))
	for _, i := range w.random.Perm(len(w.processes) + len(w.cluster)) {
		if i < len(w.cluster) {
			w.boot(w.cluster[i], true)
		} else {
			w.start(w.processes[i-len(w.cluster)])
		}
		w.pass(w.upTo(3 * time.Second))
	}
}

// repair ends every fault.
func (w *world) repair() {
	w.note("all processes gossip")
	for _, p := range w.processes {
		if p.isCutOff = false; !p.runs() {
			w.start(p)
		}
	}
	for _, b := range w.cluster {
		if b.drained {
			w.drain(b, false)
		}
		if !b.runs {
			w.boot(b, true)
		}
		w.load(b)
	}
}

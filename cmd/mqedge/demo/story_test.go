package demo

import (
	"testing"
	"time"
)

func TestTheStoryFitsIntoItsTime(t *testing.T) {
	for _, d := range []time.Duration{minDuration, 10 * time.Second, time.Minute, time.Hour} {
		p := planFor(d)
		if !(0 < p.reload && p.reload+time.Second < p.kill && p.kill < p.revive && p.revive+time.Second/2 < p.add && p.add+time.Second/2 < p.withdraw && p.withdraw+p.drainOver < p.killHooks &&
			p.killHooks+time.Second < p.reviveHooks && p.reviveHooks+time.Second < p.end) {
			t.Errorf("%v: scenes overlap: %+v", d, p)
		}
		if p.kill+p.failTimeout > p.revive {
			t.Errorf("%v: the broker comes back before the edge would try it: %+v", d, p)
		}
		if p.reviveHooks-p.killHooks > maxOutage {
			t.Errorf("%v: the hook server is away for so long that the edge would come back to it too late: %+v", d, p)
		}
		if all := p.end + p.drainOver; all > d || all < d-d/10 {
			t.Errorf("%v: it takes %v", d, all)
		}
	}
	if planFor(time.Second) != planFor(minDuration) {
		t.Error("a shorter duration is not treated as the minimum")
	}
	if p := planFor(0); p.end != 0 || p.drainOver > time.Second {
		t.Errorf("without an end: %+v", p)
	}
}

func TestWhoReturnedHasANewConnection(t *testing.T) {
	before := []deviceState{
		{id: "a", connections: 1, connected: true}, {id: "b", connections: 1, connected: true}, {id: "c", connections: 2, connected: true},
	}
	now := []deviceState{
		{id: "a", connections: 2, connected: true, connectedAt: start.Add(time.Second)},
		{id: "b", connections: 2, connected: false, connectedAt: start.Add(2 * time.Second)}, // and lost it again
		{id: "c", connections: 2, connected: true},
	}
	who := map[string]bool{"a": true, "b": true}
	if n, last := countReconnected(before, now, who, start); n != 1 || last != time.Second {
		t.Errorf("%d returned, the last after %v; want 1 after 1s", n, last)
	}
	if n := countUndisturbed(before, now, nil); n != 1 {
		t.Errorf("%d undisturbed, want 1", n)
	}
	if n := countUndisturbed(before, now, map[string]bool{"c": true}); n != 0 {
		t.Errorf("%d undisturbed besides c, want none", n)
	}
}

func TestTheErrorNamesBrokenPromises(t *testing.T) {
	p := newPromises()
	for i, each := range p.all() {
		each.text = string(rune('a' + i))
		each.record(true, "fine")
	}
	if err := p.err(true); err != nil {
		t.Error(err)
	}
	p.kill.record(false, "15 of 16")
	p.kill.record(true, "16 of 16") // a later check does not change it
	p.drain = promise{text: "o"}
	if err := p.err(false); err == nil || err.Error() != "promises not kept: e (15 of 16)" {
		t.Error(err)
	}
	if err := p.err(true); err == nil || err.Error() != "promises not kept: e (15 of 16); o (not reached)" {
		t.Error(err)
	}
}

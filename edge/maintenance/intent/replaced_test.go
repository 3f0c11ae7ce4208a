package intent

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

// containers are edges without state files, which get a new file only by being replaced.
type containers struct {
	running map[string]*edge // By member name.
	started int
}

// startContainers returns two edges that use a share of 20 %, which was set manually.
func startContainers(t *testing.T) (c *containers, first, second string) {
	one, two := pair(t)
	one.setShare(20_000, false)
	c = &containers{running: map[string]*edge{"one~1": one, "two~1": two}}
	c.settle()
	return c, "one~1", "two~1"
}

func (c *containers) names() []string { return slices.Sorted(maps.Keys(c.running)) }

// settle lets the edges exchange their records and react to them, until an objection could no longer arrive.
func (c *containers) settle() {
	for range 3 {
		for _, name := range c.names() {
			for _, other := range c.running {
				c.running[name].learn(other)
			}
			c.running[name].state()
		}
	}
	for _, e := range c.running {
		e.Now = e.Now.Add(objectionTime)
		e.state()
	}
}

// start adds an edge with a change to its file, which may be nil.
func (c *containers) start(change func(*View)) (name string) {
	c.started++
	name = fmt.Sprintf("container-%d~1", c.started)
	c.running[name] = c.running[c.names()[0]].joinAs(name, change)
	c.settle()
	return name
}

// remove ends an edge. It takes no last step, as in a crash.
func (c *containers) remove(name string) {
	delete(c.running, name)
	for _, e := range c.running {
		e.gone = append(e.gone, name)
	}
	c.settle()
}

// replaceAll gives every edge a file. With surge, each new edge starts before the old one stops.
func (c *containers) replaceAll(change func(*View), surge bool) {
	for _, old := range c.names() {
		if surge {
			c.start(change)
			c.remove(old)
		} else {
			c.remove(old)
			c.start(change)
		}
	}
}

func (c *containers) wantShare(want int) {
	for _, e := range c.running {
		e.t.Helper()
		e.wantShare(want)
	}
}

func TestADroppedShareDoesNotReturnWhenEdgesAreReplacedOneByOne(t *testing.T) {
	for _, file := range []string{"another share", "no route"} {
		for _, surge := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, surge %t", file, surge), func(t *testing.T) {
				c, _, _ := startContainers(t)
				c.replaceAll(otherFiles[file], surge)
				for range 3 {
					c.replaceAll(nil, surge)
					c.wantShare(-1)
				}
			})
		}
	}
}

func TestAShareSurvivesWhenEdgesAreReplacedWithTheSameFile(t *testing.T) {
	for _, surge := range []bool{true, false} {
		c, _, _ := startContainers(t)
		c.remove(c.start(otherFiles["another share"])) // A rollout that was called off.
		for range 3 {
			c.replaceAll(nil, surge)
			c.wantShare(20_000)
		}
	}
}

func TestAnAgentDoesNotEndTheShareOfASingleEdgeThatIsReplaced(t *testing.T) {
	c, first, second := startContainers(t)
	c.remove(second)
	agent := c.start(nil)
	c.running[agent].load(otherFiles["no listener"]) // It writes the mark, and the edge objects.
	c.settle()
	c.remove(first)
	c.running[c.start(nil)].wantShare(20_000)
}

func TestAnEdgeThatJoinsBetweenAMarkAndTheObjectionAdoptsTheShare(t *testing.T) {
	user, _ := pair(t)
	user.setShare(20_000, false)
	mistaken := user.joinAs("mistaken~1", otherFiles["another share"])
	mistaken.state()
	joiner := mistaken.join(nil)
	joiner.wantShare(-1)
	user.learn(mistaken)
	user.state()
	joiner.learn(user)
	joiner.wantShare(20_000)
}

func TestEdgesDoNotKeepRewritingTheMark(t *testing.T) {
	c, first, _ := startContainers(t)
	c.start(otherFiles["another share"])
	user := c.running[first]
	before, _ := user.Store.Get(KindAbandonedShare, "front new", false, user.Now)
	c.settle()
	after, _ := user.Store.Get(KindAbandonedShare, "front new", false, user.Now)
	if !before.Deleted || !after.SameVersion(before) {
		t.Errorf("the mark has changed from %+v to %+v, want one lasting objection", before, after)
	}
}

func TestOnlyAShareThatHasEndedDespiteAMatchingFileCountsAsDropped(t *testing.T) {
	e, _ := pair(t)
	wantDropped := func(situation string, want int) {
		t.Helper()
		if got := e.state().DroppedShares; len(got) != want {
			t.Errorf("%s: the dropped shares are %v, want %d", situation, got, want)
		}
	}
	e.setShare(20_000, false)
	wantDropped("in use", 0)
	e.load(otherFiles["another share"])
	wantDropped("with a newer file", 0)
	e.load(nil)
	wantDropped("with the old file again", 1)
	e.setShare(20_000, false)
	wantDropped("after the command was repeated", 0)
}

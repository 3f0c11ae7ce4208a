package hookgate_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/records"
)

const peer = "emqx@10.0.0.1"

// callsOthers is a node that has only hooks that check nobody.
func callsOthers(name string) exhook.Observation {
	return exhook.Observation{Node: name, HooksKnown: true}
}

// loadsOthers is a node that has just loaded such hooks.
func loadsOthers(name string) exhook.Observation {
	return exhook.Observation{Node: name, HooksKnown: true, LoadedAt: time.Now()}
}

func (m *member) serve(observers map[string]hookgate.Observer) {
	synctest.Wait()
	m.config.Observers = observers
	m.Configure(m.config)
}

func TestALoadOfAnotherListAtTheSameUpstreamEndsAnExclusion(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		b.sees(loaded(peer))
		a.sees(unloaded(node))
		a.sees(exhook.Observation{Node: node, HooksKnown: true, Missing: true, Unloaded: true}) // The hook server has changed its list.
		b.wantExcluded(endpoint)
		a.sees(callsOthers(node)) // It has got a partial list.
		b.wantExcluded(endpoint)
		a.sees(loadsOthers(node))
		b.wantExcluded()
		a.sees(unloaded(node))
		b.wantExcluded(endpoint)
	})
}

func TestAnEmptyListEndsAnExclusionOnceNoNodeHasTheHooks(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		a.sees(unloaded(node), loaded(peer))
		empty := loadsOthers(node)
		empty.Missing = true
		a.sees(empty, loaded(peer))
		b.wantExcluded(endpoint)
		a.sees(empty, loadsOthers(peer))
		b.wantExcluded()
	})
}

func TestALoadOfANewListElsewhereEndsAnExclusionOnceNoNodeHasTheHooks(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		a.sees(unloaded(node), loaded(peer))
		b.sees(loadsOthers(node))
		b.wantExcluded(endpoint)
		a.sees(unloaded(peer))
		b.wantExcluded("10.0.0.1:1883")
	})
}

func TestASecondExHookEntryDoesNotEndAnExclusion(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		b.sees(loadsOthers(node))
		a.sees(unloaded(node), unloaded(peer))
		b.sees(loadsOthers(node), callsOthers(peer))
		b.configure(hookgate.Refuse, true)
		b.wantExcluded("10.0.0.1:1883", endpoint)
	})
}

func TestRemovingExHookEndsAnExclusionOnceNoNodeHasTheHooks(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		b.sees(loaded(peer))
		a.sees(unloaded(node))
		a.serve(nil)
		b.wantExcluded(endpoint)
		b.serve(nil)
		time.Sleep(time.Second)
		a.wantExcluded()
		b.wantExcluded()
		a.serve(map[string]hookgate.Observer{"hooks": a})
		b.wantExcluded(endpoint)
	})
}

func TestARenamedUpstreamOfHooksKeepsAnExclusion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := start(t, records.New("test"))
		m.configure(hookgate.Avoid, false)
		m.sees(unloaded(node))
		m.serve(map[string]hookgate.Observer{"renamed": &member{}})
		m.wantExcluded(endpoint)
		m.serve(nil)
		m.wantExcluded()
	})
}

func TestAStoredReportWithoutAMemberIsRetiredOnlyByAMemberThatKnowsTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, o := records.New("test"), unloaded(node)
		o.At = time.Now()
		value, _ := json.Marshal(map[string]any{"node": node, "checks": true, "at": o.At, "missing": true, "unloaded": true})
		store.Merge(records.Record{Kind: hookgate.Kind, Key: "checks " + node, Owner: "old~1", Value: value, Until: o.At.Add(time.Hour)}, o.At)
		m := start(t, store)
		m.serve(nil)
		m.wantExcluded(endpoint)
		m.serve(map[string]hookgate.Observer{"hooks": &member{seen: []exhook.Observation{o}}})
		m.serve(nil)
		m.wantExcluded()
	})
}

func TestNodesThatAllStayWithoutHooksReturnUnlessTheyAreToBeRefused(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		b.configure(hookgate.Refuse, true)
		a.sees(unloaded(node), failed(peer))
		time.Sleep(6 * time.Minute) // The report of the peer lapses, so it alone would get all clients.
		a.wantExcluded()
		b.wantExcluded(endpoint)
		b.sees(loaded(peer))
		a.wantExcluded(endpoint)
	})
}

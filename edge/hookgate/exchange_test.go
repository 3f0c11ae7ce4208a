package hookgate_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/records"
)

const oldList, currentList, otherList hook.ListID = 1, 2, 3

// got is a node that has just loaded a list at an upstream whose servers have registered currentList.
func got(list hook.ListID) exhook.Observation {
	time.Sleep(time.Second)
	o := loaded(node)
	o.Load, o.CurrentList = exhook.Load{At: time.Now(), List: list}, currentList
	return o
}

func TestAMemberLearnsThatANodeHasGotTheCurrentHooksElsewhere(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		b.sees(got(currentList))
		a.sees(got(oldList))
		b.sees(got(otherList))
		synctest.Wait()
		a.wantTold("")
		b.sees(got(currentList))
		synctest.Wait()
		a.wantTold("current list")
	})
}

func TestAMemberLearnsThatANodeHasUnloadedElsewhereAndStopped(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		a.sees(loaded(node))
		b.sees(unloaded(node))
		time.Sleep(time.Minute)
		a.wantTold("")
		a.stopped.Store(true)
		b.stopped.Store(true)
		time.Sleep(time.Minute)
		a.wantTold("gone")
	})
}

func TestALocalReportKeepsItsProbeResultWhenItIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := start(t, records.New("test"))
		m.challengeShows(endpoint, "")
		m.configure(hookgate.Avoid, false) // Without gossip, the report is local and has no Host.
		m.stopped.Store(true)
		m.sees(from("10.0.0.2", unloaded(loopbackNode)))
		time.Sleep(time.Minute)
		m.hasEndpoints("10.0.0.2:1, 10.0.0.2:2") // Neither is certainly the stopped node's.
		m.configure(hookgate.Avoid, true)
		if got := m.Unmatched("emqx"); len(got) > 0 {
			t.Errorf("unmatched nodes = %v, but the node has stopped", got)
		}
	})
}

package hookgate_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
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

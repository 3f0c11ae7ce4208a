package hookgate_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/exhook"
)

func (m *member) wantLacking(want bool) {
	m.t.Helper()
	synctest.Wait()
	all := m.Lacking()
	if _, lacks := all[[2]string{"emqx", endpoint}]; lacks != want || len(all) > 1 {
		m.t.Errorf("the endpoints without hooks are %v, want %s among them: %t", all, endpoint, want)
	}
}

func TestANodeStillLacksItsHooksAfterItsExclusionHasLapsed(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		b.wantLacking(false) // It has never had any, as before the restart of a migration.
		a.sees(failed(node))
		time.Sleep(time.Hour)
		b.wantExcluded()
		b.wantLacking(true)
		a.sees(loaded(node))
		b.wantLacking(false)
	})
}

func TestANodeLacksItsHooksEvenIfItsUpstreamWouldUseIt(t *testing.T) {
	alone(t, func(t *testing.T, m *member) {
		m.configure(hookgate.Use, true)
		m.sees(unloaded(node))
		m.wantExcluded()
		m.wantLacking(true)
	})
}

func TestHooksThatCheckNobodyAreLackingOnlyWhileTheyAreExpected(t *testing.T) {
	twoMembers(t, func(t *testing.T, a, b *member) {
		a.sees(exhook.Observation{Node: node, HooksKnown: true, Missing: true, Unloaded: true})
		a.wantLacking(false) // ExHook may have been removed from the cluster.
		b.sees(callsOthers("emqx@10.0.0.1"))
		a.wantLacking(true)

		withNewList := loaded(node)
		withNewList.Load.At = time.Now()
		a.sees(withNewList)
		a.wantLacking(false)
	})
}

package hookgate_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// unobserved runs a test with one member whose challenges reach no hook.
func unobserved(t *testing.T, test func(t *testing.T, m *member)) {
	alone(t, func(t *testing.T, m *member) {
		m.challengeShows("10.0.0.1:1883", "")
		m.challengeShows(endpoint, "")
		test(t, m)
	})
}

func (m *member) wantUnmatchedAfter(d time.Duration, want ...string) {
	m.t.Helper()
	synctest.Sleep(d)
	var got []string
	for _, n := range m.Unmatched("emqx") {
		got = append(got, n.Node)
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("unmatched nodes = %v, want %v", got, want)
	}
}

func TestAnUnmatchedNodeIsListedWhileItRunsWithoutHooks(t *testing.T) {
	unobserved(t, func(t *testing.T, m *member) {
		m.sees(unloaded(node))
		m.wantUnmatchedAfter(time.Second) // It may be stopping.
		m.wantUnmatchedAfter(10*time.Second, node)
		m.wantExcluded()
		m.stopped.Store(true)
		m.wantUnmatchedAfter(10 * time.Second)
		m.stopped.Store(false)
		m.wantUnmatchedAfter(10*time.Second, node)
		m.sees(loaded(node))
		m.wantUnmatchedAfter(time.Second)
	})
}

func TestAnUnmatchedNodeOnAnUnknownHostIsListed(t *testing.T) {
	unobserved(t, func(t *testing.T, m *member) {
		m.sees(from("192.0.2.1", unloaded("emqx@elsewhere")))
		m.wantUnmatchedAfter(10*time.Second, "emqx@elsewhere")
	})
}

func TestANodeIsNotUnmatchedIfAllEndpointsBelongToOtherNodes(t *testing.T) {
	alone(t, func(t *testing.T, m *member) {
		m.sees(from("192.0.2.1", unloaded("emqx@elsewhere")))
		m.wantUnmatchedAfter(10 * time.Second)
	})
}

func TestAnUnmatchedNodeThatWasReplacedOrRemovedIsNotListed(t *testing.T) {
	unobserved(t, func(t *testing.T, m *member) {
		m.alsoSees(unloaded(oldNode))
		m.endpointsRestart()
		m.alsoSees(loaded(node))
		m.wantUnmatchedAfter(10 * time.Second)

		m.hasEndpoints("10.0.0.1:1883, 10.0.0.3:1883") // Discovery removes a node's endpoint before the node stops.
		m.alsoSees(unloaded(node))
		m.wantUnmatchedAfter(10 * time.Second)
	})
}

func TestAnotherNodeWithHooksDoesNotHideTheUnloadAtTheOnlyEndpoint(t *testing.T) {
	unobserved(t, func(t *testing.T, m *member) {
		m.hasEndpoints(endpoint)
		m.sees(unloaded(node), loaded("emqx@10.0.0.1"))
		m.wantUnmatchedAfter(10*time.Second, node)
		m.wantExcluded()
	})
}

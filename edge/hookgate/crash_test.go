package hookgate_test

import (
	"errors"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
)

const sibling = "core@10.0.0.2"

// duringOutage calls f while the pool has ejected the endpoint for a client's failure.
func (m *member) duringOutage(failure balancer.Outcome, f func()) {
	time.Sleep(time.Second)
	m.pool.Configure(balancer.Options{MaxFails: 1, FailTimeout: time.Hour, MaxEjected: 100})
	lease := must.Value(m.pool.Take(m.pool.Members()[1].ID))(m.t)
	lease.DoneError(failure, errors.New("failed"))
	time.Sleep(5 * time.Second)
	if m.pool.Status().Endpoints[1].Up {
		m.t.Fatal("the endpoint is still up")
	}
	f()
	m.pool.Configure(balancer.Options{}) // Without passive health, the endpoint is restored.
	time.Sleep(time.Second)
}

func (m *member) outage() { m.duringOutage(balancer.ConnectFailed, func() {}) }

func TestTheSuccessorOfACrashedNodeIsWithheldWhenItLosesItsHooks(t *testing.T) {
	for _, endpoints := range []string{"10.0.0.1:1883, " + endpoint, "10.0.0.1:1883 node1, " + endpoint + " node2"} {
		alone(t, func(t *testing.T, m *member) {
			m.hasEndpoints(endpoints)
			m.alsoSees(loaded(oldNode))
			for _, successor := range []string{"second@10.0.0.2", node} {
				m.duringOutage(balancer.ConnectFailed, func() { m.alsoSees(loaded(successor)) })
			}
			m.wantExcluded()
			m.alsoSees(unloaded(node))
			m.wantExcluded(endpoint)
		})
	}
}

func TestTheNextProcessKnowsThatANodeHasCrashed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := records.New("test")
		previous := start(t, store)
		previous.alsoSees(loaded(oldNode))
		previous.outage()
		previous.config.Upstreams = nil
		previous.Configure(previous.config)

		next := start(t, store)
		next.alsoSees(failed(node))
		next.wantExcluded(endpoint)
	})
}

func TestAHealthyNodeIsNotWithheldForASiblingAfterAnOutage(t *testing.T) {
	for name, history := range map[string]func(*member){
		"the node has loaded its hooks again": func(m *member) {
			m.duringOutage(balancer.ConnectFailed, func() {
				restarted := loaded(node)
				restarted.Load.At = time.Now()
				m.alsoSees(restarted)
			})
			m.alsoSees(loaded(sibling))
		},
		"the node has called a hook since": func(m *member) {
			m.outage()
			m.alsoSees(loaded(node))
			m.alsoSees(loaded(sibling))
		},
		"the sibling was known before": func(m *member) {
			m.alsoSees(loaded(sibling))
			m.outage()
		},
		"the node was only full": func(m *member) {
			m.duringOutage(balancer.Refused, func() {})
			m.alsoSees(loaded(sibling))
		},
	} {
		t.Run(name, func(t *testing.T) {
			alone(t, func(t *testing.T, m *member) {
				m.alsoSees(loaded(node))
				history(m)
				m.alsoSees(unloaded(sibling))
				m.wantExcluded()
			})
		})
	}
}

// addUpstream gives the member a second upstream. The result can only simulate outages there.
func (m *member) addUpstream(endpoints string) *member {
	second := &member{t: m.t, pool: balancer.New("second", balancer.Options{})}
	second.pool.Update(endpointsOf(endpoints))
	m.config.Upstreams = maps.Clone(m.config.Upstreams)
	m.config.Upstreams["second"] = hookgate.Upstream{Pool: second.pool, Policy: hookgate.Avoid, Prober: m}
	m.Configure(m.config)
	return second
}

func TestAnOutageOfAnotherClusterOnTheHostIsNoCrashOfTheNode(t *testing.T) {
	for own, others := range map[string]string{
		"10.0.0.1:1883 node1, " + endpoint + " node2": "10.0.0.1:1893 other1, 10.0.0.2:1893 other2",
		"10.0.0.1:1883, " + endpoint:                  "10.0.0.1:1893, 10.0.0.2:1893",
	} {
		alone(t, func(t *testing.T, m *member) {
			m.hasEndpoints(own)
			otherCluster := m.addUpstream(others)
			m.alsoSees(loaded(node))
			otherCluster.outage()
			m.alsoSees(loaded(sibling))
			m.alsoSees(unloaded(sibling))
			m.wantExcluded()
		})
	}
}

func TestOnePortShowsTheCrashOfANamedNode(t *testing.T) {
	alone(t, func(t *testing.T, m *member) {
		m.hasEndpoints("10.0.0.1:1883 node1, " + endpoint + " node2")
		m.addUpstream("10.0.0.1:8083 node1, 10.0.0.2:8083 node2")
		m.alsoSees(loaded(oldNode))
		m.outage()
		m.alsoSees(failed(node))
		m.wantExcluded(endpoint)
	})
}

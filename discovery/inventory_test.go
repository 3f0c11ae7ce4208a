package discovery_test

import (
	"slices"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery"
)

// using returns the sources of an upstream that uses those with these names.
func using(names ...string) []discovery.SourceConfig {
	sources := new(configs.Upstream).Sources()
	for i := range sources {
		if slices.Contains(names, sources[i].Name) {
			sources[i].Query = "emqx"
		}
	}
	return sources
}

// inventory is an inventory with its pool.
type inventory struct {
	*discovery.Inventory
	t    *testing.T
	pool *balancer.Pool
}

func newInventory(t *testing.T, previous discovery.State) inventory {
	pool := balancer.New("emqx", balancer.Options{})
	return inventory{discovery.NewInventory(pool, previous), t, pool}
}

func (v inventory) report(source string, ready ...string) {
	v.Apply(source, discovery.Report{Ready: set(source, ready...)})
}

// wantPool compares the addresses of the pool's endpoints, in order.
func (v inventory) wantPool(when string, want ...string) {
	v.t.Helper()
	if got := v.pool.Members(); !slices.EqualFunc(got, want, func(m balancer.Member, addr string) bool { return m.Addr == addr }) {
		v.t.Errorf("%s: the pool has %v, want %v", when, got, want)
	}
}

func TestEndpointsOfAReplacedSourceStayUntilItsSuccessorReports(t *testing.T) {
	v := newInventory(t, discovery.State{})
	v.Configure(set("static", "a:1"), using("dns", "gossip"))
	v.report("gossip", "g:1", "a:1")
	v.report("dns", "d:1")
	v.wantPool("all have reported", "a:1", "d:1", "g:1")
	if source := v.pool.Status().Endpoints[0].Source; source != "static" {
		t.Errorf("the source of an endpoint that the file has too is %s", source)
	}
	v.Configure(nil, using("dns", "gossip"))
	v.wantPool("the file has none any more", "d:1", "g:1", "a:1")
	v.report("gossip", "g:2")
	v.wantPool("the successor has reported", "d:1", "g:2")
	v.Configure(nil, using("dns"))
	v.wantPool("gossip is not used any more", "d:1")
}

func TestAChangeBetweenDNSAndKubernetesKeepsTheEndpointsUntilTheFirstAnswer(t *testing.T) {
	v := newInventory(t, discovery.State{})
	v.Configure(nil, using("dns", "gossip"))
	v.report("dns", "d:1")
	v.report("gossip", "g:1")
	v.Configure(nil, using("kubernetes"))
	v.wantPool("the API server has not answered", "d:1")
	v.report("kubernetes", "k:1")
	v.wantPool("the API server has answered", "k:1")
	v.Configure(nil, using("dns"))
	v.wantPool("the DNS has not answered", "k:1")
	v.report("dns", "d:2")
	v.wantPool("the DNS has answered", "d:2")
	if pods, known := v.State().Reports["kubernetes"]; known {
		t.Errorf("the pods %v are still known", pods)
	}
	v.Configure(nil, using("kubernetes"))
	v.report("kubernetes")
	v.wantPool("the Service has no pods")
}

func TestTheNextProcessBeginsWithWhatSourcesReported(t *testing.T) {
	v := newInventory(t, discovery.State{})
	v.Configure(set("static", "a:1"), using("dns", "gossip"))
	v.report("dns", "d:1")
	v.report("gossip", "g:1")
	next := newInventory(t, v.State())
	next.Configure(set("static", "a:2"), using("dns", "gossip"))
	next.wantPool("before any source has reported", "a:2", "d:1", "g:1")
}

func TestOnlyDNSAndKubernetesReportRollouts(t *testing.T) {
	for source, want := range map[string]bool{"dns": true, "kubernetes": true, "gossip": false} {
		v := newInventory(t, discovery.State{})
		v.Configure(set("static", "a:1"), using(source))
		v.Configure(set("static", "a:2"), using(source))
		v.report(source, "b:1")
		v.report(source, "b:1")
		if !v.Changed().IsZero() {
			t.Errorf("%s: the file or the first endpoints count as a change", source)
		}
		v.report(source, "b:2")
		if got := !v.Changed().IsZero(); got != want {
			t.Errorf("%s: other endpoints count as a change = %v, want %v", source, got, want)
		}
	}
}

func TestOnlyARegistryWithdrawsAnEndpointThatTheFileHas(t *testing.T) {
	for source, want := range map[string]discovery.Presence{"kubernetes": discovery.Withdrawn, "gossip": discovery.Unknown} {
		v := newInventory(t, discovery.State{})
		v.Configure(set("static", "a:1"), using(source))
		v.Apply(source, discovery.Report{Statuses: map[string]discovery.Status{"a:1": {Presence: discovery.Withdrawn}}})
		if got := v.MemberStatus("a:1").Presence; got != want {
			t.Errorf("%s: presence = %v, want %v", source, got, want)
		}
	}
}

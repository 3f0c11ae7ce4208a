package endpoints

import (
	"log/slog"
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

func TestEndpointsOfAReplacedSourceStayUntilItsSuccessorReports(t *testing.T) {
	pool := balancer.New("back", balancer.Options{})
	m := NewMerger(pool, Handover{})
	m.Configure([]balancer.Endpoint{{Addr: "a:1", Source: "static"}}, FromDNS, FromGossip)
	m.Update(FromGossip, []balancer.Endpoint{{Addr: "g:1"}, {Addr: "a:1", Source: "gossip"}})
	m.Update(FromDNS, set("d:1"))
	wantPool(t, pool, "all have reported", "a:1", "d:1", "g:1")
	if source := pool.Status().Endpoints[0].Source; source != "static" {
		t.Errorf("the source of an endpoint that the file has too is %s", source)
	}
	m.Configure(nil, FromDNS, FromGossip)
	wantPool(t, pool, "the file has none any more", "d:1", "g:1", "a:1")
	m.Update(FromGossip, set("g:2"))
	wantPool(t, pool, "the successor has reported", "d:1", "g:2")
	m.Configure(nil, FromDNS)
	wantPool(t, pool, "gossip is not used any more", "d:1")
}

func TestAChangeBetweenDNSAndKubernetesKeepsTheEndpointsUntilTheFirstAnswer(t *testing.T) {
	pool := balancer.New("back", balancer.Options{})
	m := NewMerger(pool, Handover{})
	m.Configure(nil, FromDNS)
	m.Update(FromDNS, set("d:1"))
	m.Configure(nil, FromKubernetes)
	wantPool(t, pool, "the API server has not answered", "d:1")
	m.UpdatePods(Pods{{Address: "k:1", Serving: true}}, slog.New(slog.DiscardHandler))
	wantPool(t, pool, "the API server has answered", "k:1")
	m.Configure(nil, FromDNS)
	wantPool(t, pool, "the DNS has not answered", "k:1")
	m.Update(FromDNS, set("d:2"))
	wantPool(t, pool, "the DNS has answered", "d:2")
	if pods := m.Pods(); pods != nil {
		t.Errorf("the pods %v are still known", pods)
	}
}

func TestTheNextProcessBeginsWithWhatSourcesReported(t *testing.T) {
	m := NewMerger(balancer.New("back", balancer.Options{}), Handover{})
	m.Configure(set("a:1"), FromDNS, FromGossip)
	m.Update(FromDNS, set("d:1"))
	m.Update(FromGossip, set("g:1"))
	pool := balancer.New("back", balancer.Options{})
	NewMerger(pool, m.Handover()).Configure(set("a:2"), FromDNS, FromGossip)
	wantPool(t, pool, "before any source has reported", "a:2", "d:1", "g:1")
}

func TestEndpointsFromTheDNSAreOnlyInheritedForTheSameName(t *testing.T) {
	pool := balancer.New("back", balancer.Options{})
	m := NewMerger(pool, Handover{DNS: set("d:1")})
	if len(m.FoundInDNS("blue")) != 1 {
		t.Error("the endpoints of an older version are lost")
	}
	m.Configure(nil, FromDNS)
	m.UpdateDNS("blue", set("d:1"))
	m = NewMerger(pool, m.Handover())
	if same, other := m.FoundInDNS("blue"), m.FoundInDNS("green"); len(same) != 1 || len(other) != 0 {
		t.Errorf("the same name inherits %v, and another %v", same, other)
	}
}

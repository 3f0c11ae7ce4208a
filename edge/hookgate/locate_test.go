package hookgate

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

// site is what an edge with the addresses 10.0.0.1 and 10.0.1.1 knows. Its lists are separated by commas.
type site struct {
	nodes     string // Each is "name source". The first one is looked for.
	endpoints string // Each is "address", "address node" or "address node EMQXName". A semicolon begins another upstream.
	want      string // The address of the first node, or "".
}

func (s site) check(t *testing.T) {
	reports := make(map[subject]report)
	for text := range strings.SplitSeq(s.nodes, ", ") {
		node, source, _ := strings.Cut(text, " ")
		reports[subject{Node: node}] = report{subject: subject{Node: node}, Source: netip.MustParseAddr(source)}
	}
	own := []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.1.1")}
	m := newMatcher(reports, surroundings{resolved: map[string][]string{"self.example": {"10.0.0.1"}}, own: own})
	indexes := make(map[string]index)
	for upstream := range strings.SplitSeq(s.endpoints, "; ") {
		var endpoints []balancer.Endpoint
		for text := range strings.SplitSeq(upstream, ", ") {
			fields := append(strings.Fields(text), "", "")
			endpoints = append(endpoints, balancer.Endpoint{Addr: fields[0], Node: fields[1], EMQXName: fields[2]})
		}
		pool := balancer.New(upstream, balancer.Options{})
		pool.Update(endpoints)
		indexes[upstream] = m.index(pool.Status().Endpoints)
	}
	places, _ := m.locate(reports[subject{Node: strings.Fields(s.nodes)[0]}], indexes)
	var addresses []string
	for _, p := range places {
		addresses = append(addresses, p.Address)
	}
	if got := strings.Join(addresses, ", "); got != s.want {
		t.Errorf("endpoints of the node = %q, want %q", got, s.want)
	}
}

func TestTheOnlyNodeOfThisHostIsMatchedAcrossLoopback(t *testing.T) {
	for name, s := range map[string]site{
		"endpoint on loopback":      {"e@10.0.0.1 127.0.0.1", "127.0.0.1:1", "127.0.0.1:1"},
		"name on loopback":          {"e@127.0.0.1 127.0.0.1", "10.0.0.1:1, 10.0.0.2:1", "10.0.0.1:1"},
		"Debian's address":          {"e@127.0.1.1 127.0.0.1", "127.0.0.1:1", "127.0.0.1:1"},
		"host names":                {"e@self.example ::1", "localhost:1", "localhost:1"},
		"beside a remote node":      {"e@10.0.0.1 10.0.0.1, e@10.0.0.2 10.0.0.2", "127.0.0.1:1, 10.0.0.2:1", "127.0.0.1:1"},
		"remote node in a tunnel":   {"e@10.0.0.2 127.0.0.1", "127.0.0.1:1", ""},
		"another host's loopback":   {"e@127.0.0.1 10.0.0.2", "10.0.0.1:1", ""},
		"two specific addresses":    {"e@10.0.0.1 127.0.0.1", "10.0.1.1:1", ""},
		"two endpoints":             {"e@10.0.0.1 127.0.0.1", "127.0.0.1:1, 127.0.0.1:2", ""},
		"another unmatched node":    {"e@10.0.0.1 127.0.0.1, e@172.17.0.2 172.17.0.2", "127.0.0.1:1", ""},
		"endpoint of another node":  {"a@10.0.0.1 127.0.0.1, b@127.0.0.1 127.0.0.1", "127.0.0.1:1", ""},
		"endpoint with a node name": {"a@10.0.0.1 127.0.0.1", "127.0.0.1:1 b@10.0.0.1", ""},
		"found in another upstream": {"e@10.0.0.1 127.0.0.1", "10.0.0.1:1; 127.0.0.1:2", "10.0.0.1:1"},
	} {
		t.Run(name, s.check)
	}
}

func TestAContainerIsMatchedByTheNameInItsEnvironment(t *testing.T) {
	for name, s := range map[string]site{
		"full name":                  {"b@x 10.0.0.2, a@x 10.0.0.2", "10.0.0.2:1 c1 a@x, 10.0.0.2:2 c2 b@x", "10.0.0.2:2"},
		"only node that has called":  {"b@x 10.0.0.2", "10.0.0.2:1 c1 a@x, 10.0.0.2:2 c2 b@x", "10.0.0.2:2"},
		"misleading container name":  {"b@10.0.0.2 10.0.0.2", "10.0.0.2:1 b a@10.0.0.2, 10.0.0.2:2 a b@10.0.0.2", "10.0.0.2:2"},
		"short name":                 {"b@10.0.0.2 10.0.0.9", "10.0.0.2:1 c1 a, 10.0.0.2:2 c2 b, 10.0.0.3:2 c3 b", "10.0.0.2:2"},
		"short name on this host":    {"b@10.0.0.1 127.0.0.1", "127.0.0.1:1 c1 a, 127.0.0.1:2 c2 b", "127.0.0.1:2"},
		"short name of two nodes":    {"e@x 10.0.0.2, e@y 10.0.0.2", "10.0.0.2:1 c1 e", ""},
		"loopback name":              {"b@127.0.0.1 127.0.0.1", "10.0.0.1:1 c1 a@127.0.0.1, 10.0.0.1:2 c2 b@127.0.0.1", "10.0.0.1:2"},
		"loopback name elsewhere":    {"b@127.0.0.1 127.0.0.1", "10.0.0.2:1 c1 b@127.0.0.1", ""},
		"same name on two hosts":     {"e@172.17.0.2 10.0.0.9", "10.0.0.2:1 c1 e@172.17.0.2, 10.0.0.3:1 c2 e@172.17.0.2", ""},
		"calls from another host":    {"e@172.17.0.2 10.0.0.3", "10.0.0.2:1 c1 e@172.17.0.2, 10.0.0.3:1 c2", ""},
		"container of another node":  {"b@10.0.0.2 10.0.0.2, a@x 10.0.0.2", "10.0.0.2:1 c1 a@x", ""},
		"name that the node ignores": {"b@10.0.0.2 10.0.0.2", "10.0.0.2:1 c1 emqx", "10.0.0.2:1"},
	} {
		t.Run(name, s.check)
	}
}

package hookgate

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

func TestANodeIsMatchedOnlyWhereThatIsCertain(t *testing.T) {
	resolved := map[string][]string{"n1.example": {"10.0.0.1"}}
	// A node is "name" or "name source", and an endpoint "address", "address name" or "address name node". The first node is looked for.
	for name, test := range map[string]struct{ nodes, endpoints, address, doubt string }{
		"address":                     {"e@10.0.0.1", "10.0.0.1:1, 10.0.0.2:1", "10.0.0.1:1", ""},
		"IPv6":                        {"e@fd00:0::1", "[fd00::1]:1", "[fd00::1]:1", ""},
		"host name":                   {"e@N2.example", "n2.example.:1", "n2.example.:1", ""},
		"resolved node":               {"e@n1.example", "10.0.0.1:1", "10.0.0.1:1", ""},
		"resolved endpoint":           {"e@10.0.0.1", "n1.example:1", "n1.example:1", ""},
		"full name":                   {"e@10.0.0.1", "10.0.0.1:1, 10.0.0.2:1 e@10.0.0.1", "10.0.0.2:1", ""},
		"short name":                  {"b@10.0.0.1, a@10.0.0.1", "10.0.0.1:1 a, 10.0.0.1:2 b", "10.0.0.1:2", ""},
		"short name on another host":  {"e@10.0.0.1", "10.0.0.2:1 e", "", ""},
		"name of another node":        {"e@10.0.0.1", "10.0.0.1:1 other@10.0.0.1", "", ""},
		"two endpoints":               {"e@10.0.0.1", "10.0.0.1:1, 10.0.0.1:2", "", "2 endpoints"},
		"two nodes":                   {"a@10.0.0.1, b@n1.example", "10.0.0.1:1", "", "several EMQX nodes"},
		"name of the node":            {"e@x", "10.0.0.1:1, 10.0.0.2:1  e@x, 10.0.0.2:2  e@x", "10.0.0.2:1", ""},
		"short name of the node":      {"b@10.0.0.1, a@10.0.0.1", "10.0.0.1:1  a, 10.0.0.1:2  b, 10.0.0.1:3  b", "10.0.0.1:2", ""},
		"two endpoints of one node":   {"e@10.0.0.1", "10.0.0.1:1  n, 10.0.0.1:2  n", "10.0.0.1:1", ""},
		"endpoints of two nodes":      {"e@10.0.0.1", "10.0.0.1:1  n, 10.0.0.1:2  m", "", "2 endpoints"},
		"node with two addresses":     {"e@10.0.0.1 10.0.0.2", "10.0.0.1:1  n, 10.0.0.2:1  n", "10.0.0.1:1", ""},
		"source":                      {"e@container 10.0.0.2", "10.0.0.1:1, 10.0.0.2:1", "10.0.0.2:1", ""},
		"source of several nodes":     {"a@x 10.0.0.2, b@y 10.0.0.2", "10.0.0.2:1", "", ""},
		"source is another's host":    {"a@x 10.0.0.2, b@10.0.0.2", "10.0.0.2:1", "", ""},
		"source is loopback":          {"e@x 127.0.0.1", "127.0.0.1:1", "", ""},
		"source contradicts the name": {"e@10.0.0.1 10.0.0.2", "10.0.0.1:1, 10.0.0.2:1", "", "calls come from"},
		"all call through one host":   {"a@10.0.0.1 10.0.0.2, b@10.0.0.2 10.0.0.2", "10.0.0.1:1, 10.0.0.2:1", "10.0.0.1:1", ""},
	} {
		reports := make(map[subject]report)
		var first report
		for i, text := range strings.Split(test.nodes, ", ") {
			node, source, _ := strings.Cut(text, " ")
			r := report{subject: subject{Node: node, Checks: true}}
			r.Source, _ = netip.ParseAddr(source)
			if reports[r.subject] = r; i == 0 {
				first = r
			}
		}
		var endpoints []balancer.EndpointStatus
		for text := range strings.SplitSeq(test.endpoints, ", ") {
			address, name, _ := strings.Cut(text, " ")
			name, node, _ := strings.Cut(name, " ")
			endpoints = append(endpoints, balancer.EndpointStatus{Address: address, Name: name, Node: node})
		}
		m := newMatcher(reports, surroundings{resolved: resolved})
		got := m.find(first, m.index(endpoints))
		if got.address != test.address || !strings.Contains(got.doubt, test.doubt) || (got.doubt == "") != (test.doubt == "") {
			t.Errorf("%s: %+v, want the address %q and the doubt %q", name, got, test.address, test.doubt)
		}
	}
}

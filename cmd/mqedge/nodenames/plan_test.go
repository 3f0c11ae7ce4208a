package nodenames

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

// configOf reads upstreams that are separated by semicolons: "NAME PROTOCOL [strict] ADDRESS[/SERVER][=NODE]...". Those with protocol mqtt
// or mqtt_ws count as known brokers.
func configOf(text string) (c *configs.Config, brokers []string) {
	c = &configs.Config{Listeners: map[string]*configs.Listener{}, Upstreams: map[string]*configs.Upstream{}}
	for line := range strings.SplitSeq(text, ";") {
		words, u := strings.Fields(line), &configs.Upstream{}
		name, protocol := words[0], words[1]
		for _, word := range words[2:] {
			if word == "strict" {
				u.HashStrict = true
				continue
			}
			word, node, _ := strings.Cut(word, "=")
			address, server, _ := strings.Cut(word, "/")
			u.Endpoints = append(u.Endpoints, configs.Endpoint{Address: address, Name: server, Node: node})
		}
		c.Upstreams[name], c.Listeners[name] = u, &configs.Listener{Protocol: protocol, Upstream: name, Bind: []string{":7000"}}
		if strings.HasPrefix(protocol, "mqtt") {
			brokers = append(brokers, name)
		}
	}
	return c, brokers
}

// describe returns the nodes of the endpoints, with - for none, for each upstream in alphabetical order.
func describe(c *configs.Config, nodes map[string]map[string]string) string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		var names []string
		for _, e := range c.Upstreams[name].Endpoints {
			names = append(names, cmp.Or(nodes[name][e.Address], "-"))
		}
		lines = append(lines, strings.Join(names, " "))
	}
	return strings.Join(lines, "; ")
}

func TestNodesFollowTheBestEvidence(t *testing.T) {
	const plain = "a mqtt x:1883 y:1883;"
	one, two := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	for name, c := range map[string]struct {
		file, cluster, want string
		evidence            Evidence
	}{
		"the same hosts":      {file: plain + "b tcp y:8883 x:8883; c http x:8083 y:8083", want: "node1 node2; node2 node1; node1 node2"},
		"other hosts":         {file: plain + "b tcp x:8883 z:8883", want: "node1 node2; - -"},
		"one host":            {file: "a mqtt x:1883; b mqtt x:1884", want: "-; -"},
		"a host listed twice": {file: "a mqtt x:1883 x:1884 y:1883; b tcp x:8883 y:8883", want: "- - node1; - -"},
		"unusual ports":       {file: plain + "emqx_metrics tcp x:1 y:1; emqx_ssl tcp x:2 y:2", want: "node1 node2; - -; node1 node2"},
		"servers":             {file: "a mqtt x:1883/node0 y:1883/node1; b http x:18083/node0", want: "node0 node1; -"},
		"swapped servers":     {file: "a mqtt x:1883/s1 y:1883/s2; b tcp y:8883/s1 x:8883/s2", want: "x y; y x"},
		"fewer servers":       {file: "a mqtt x:1/p y:1/q z:1/r; b tcp x:8883/p z:8883/r", want: "p q r; p r"},
		"a number is in use":  {file: plain + "b grpc node2.example:9000", want: "x y; -"},
		"a written name":      {file: "a mqtt x:1883=node2 y:1883; b tcp x:8883 y:8883", want: "node2 y; node2 y"},
		"two spellings": {
			file: plain + "b tcp 10.0.0.1:8883 Y:8883", want: "node1 node2; node1 node2",
			evidence: Evidence{IPs: map[string][]netip.Addr{"x": {one}}},
		},
		"a name with several addresses": {
			file: "a mqtt x:1883 y:1883", want: "- node1",
			evidence: Evidence{IPs: map[string][]netip.Addr{"x": {one, two}}, Reported: map[string]string{"x:1883": "e@x"}},
		},
		"the short name of another node": {
			file: "a mqtt x:1883/node0 y:1883/node1", want: "node1@x y",
			evidence: Evidence{Reported: map[string]string{"x:1883": "node1@x"}},
		},
		"two nodes on a host": {
			file: plain + "b mqtt x:1884 y:1884; c tcp x:8883 y:8883", want: "e@x e@y; f@x e@y; - e@y",
			evidence: Evidence{Reported: map[string]string{"x:1883": "e@x", "x:1884": "f@x", "y:1883": "e@y"}},
		},
		"groups overrule the same hosts": {
			file: plain + "b mqtt x:1884 y:1884", want: "node2 node4; node1 node3",
			evidence: Evidence{Groups: [][]int{{1884}, {1883}}},
		},
		"EMQX overrules a group": {
			file: "a mqtt x:1 x:2 x:3; b tcp x:4 x:5", want: "e f g; - g",
			evidence: Evidence{Groups: [][]int{{1, 2, 4}, {3, 5}}, Reported: map[string]string{"x:1": "e", "x:2": "f", "x:3": "g"}},
		},
		"hashes beside a cluster": {
			file:    plain + "b tcp strict x:8883 y:8883; c mqtt strict x:1884 y:1884",
			cluster: "x:1883 y:1883", want: "node1 node2; node1 node2; - -",
		},
		"a hash with an unseen node": {file: "a mqtt strict x:1 y:1 z:1", cluster: "x:1 y:1", want: "- - -"},
	} {
		config, brokers := configOf(c.file)
		c.evidence.Brokers = brokers
		nodes, _ := New(config, c.evidence).Endpoints([][]string{strings.Fields(c.cluster)})
		if got := describe(config, nodes); got != c.want {
			t.Errorf("%s: the nodes are %q, want %q", name, got, c.want)
		}
	}
}

// The one listed endpoint shares the hash with those that are discovered, so a name would change which clients it gets.
func TestAStrictHashWithDiscoveryGetsNoNodeNames(t *testing.T) {
	for source, c := range map[string]struct {
		upstream configs.Upstream
		want     string
	}{
		"none":       {configs.Upstream{}, "e@x"},
		"dns":        {configs.Upstream{DNS: &configs.DNS{Name: "emqx.test"}}, "-"},
		"gossip":     {configs.Upstream{Gossip: "emqx"}, "-"},
		"kubernetes": {configs.Upstream{Kubernetes: &configs.Kubernetes{}}, "-"},
	} {
		config, brokers := configOf("a mqtt strict x:1883")
		u := config.Upstreams["a"]
		u.DNS, u.Gossip, u.Kubernetes = c.upstream.DNS, c.upstream.Gossip, c.upstream.Kubernetes
		nodes, _ := New(config, Evidence{Brokers: brokers, Reported: map[string]string{"x:1883": "e@x"}}).Endpoints(nil)
		if got := describe(config, nodes); got != c.want {
			t.Errorf("with the source %s, the node is %q, want %q", source, got, c.want)
		}
	}
}

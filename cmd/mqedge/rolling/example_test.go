package rolling

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/internal/test/must"
)

// upstreamOf returns an upstream whose endpoints are written as "ADDRESS", "ADDRESS NODE" or "ADDRESS NODE CONTAINER".
func upstreamOf(protocol string, endpoints ...string) admin.Upstream {
	u := admin.Upstream{Protocol: protocol}
	for _, text := range endpoints {
		var e admin.Endpoint
		words := append(strings.Fields(text), "", "")
		e.Address, e.Node, e.Container = words[0], words[1], words[2]
		u.Endpoints = append(u.Endpoints, e)
	}
	return u
}

func checked(endpoints ...string) admin.Upstream {
	u := upstreamOf("mqtt", endpoints...)
	u.Delivery = new(delivery.Result)
	return u
}

func TestTheExampleGivesEachNodeWhatItsCommandNeeds(t *testing.T) {
	const systemctl = " -- ssh '{}' systemctl restart emqx"
	members := []gossip.Member{
		{Host: "here", Addr: netip.MustParseAddrPort("10.0.0.1:7946"), Alive: true},
		{Host: "there", Addr: netip.MustParseAddrPort("10.0.0.2:7946"), Alive: true},
	}
	withRemoved := checked("10.0.0.11:1883 node1", "10.0.0.12:1883 node2")
	withRemoved.Endpoints[1].Absent = "it was removed"
	for situation, test := range map[string]struct {
		upstreams []admin.Upstream
		want      string
	}{
		"the names of init": {[]admin.Upstream{checked("10.0.0.11:1883 node1", "b.example:1883 node2")}, "node1=10.0.0.11 node2=b.example" + systemctl},
		"the names of EMQX": {[]admin.Upstream{checked("10.0.0.11:1883 emqx@10.0.0.11")}, "emqx@10.0.0.11=10.0.0.11" + systemctl},
		"no names":          {[]admin.Upstream{checked("10.0.0.11:1883", "[fd00::12]:1883")}, "10.0.0.11:1883=10.0.0.11 '[fd00::12]:1883'=fd00::12" + systemctl},
		"two ports":         {[]admin.Upstream{checked("10.0.0.11:1883 node1", "10.0.0.11:1884 node1")}, "node1=10.0.0.11" + systemctl},
		"a removed node":    {[]admin.Upstream{withRemoved}, "node1=10.0.0.11" + systemctl},
		"other servers": {
			[]admin.Upstream{upstreamOf("mqtt", "10.0.0.8:1883 old"), checked("10.0.0.11:1883 node1"), upstreamOf("grpc", "10.0.0.9:9000")},
			"node1=10.0.0.11" + systemctl,
		},
		"no delivery check": {[]admin.Upstream{upstreamOf("tcp", "10.0.0.7:5432"), upstreamOf("mqtt", "10.0.0.11:1883 node1")}, "node1=10.0.0.11" + systemctl},
		"a shared host": {
			[]admin.Upstream{checked("10.0.0.11:1883 node1", "10.0.0.11:1884 node2")},
			"node1=10.0.0.11:1883 node2=10.0.0.11:1884 -- ./restart-node '{}'",
		},
		"an invalid value": {[]admin.Upstream{checked("[fe80::1%eth0]:1883 node1")}, "node1 -- ./restart-node '{}'"},
		"local containers": {
			[]admin.Upstream{checked("172.17.0.2:1883 a@here a", "172.17.0.3:1883 b@here b")},
			"a@here=a b@here=b -- docker restart '{}'",
		},
		"containers on two hosts": {
			[]admin.Upstream{checked("10.0.0.1:21871 a@here a", "10.0.0.2:21871 a@there a")},
			`a@here=a@10.0.0.1 a@there=a@10.0.0.2 -- sh -c 'ssh "${1#*@}" docker restart "${1%@*}"' sh '{}'`,
		},
	} {
		example := ExampleFor(admin.Status{Upstreams: test.upstreams, Members: members}, func(host string) bool { return host == "10.0.0.1" })
		var arguments []string
		for _, n := range example.Nodes {
			arguments = append(arguments, n.String())
		}
		line := slices.Concat(Command{"mqedge"}, arguments, Command{"--"}, example.Command).String()
		if want := "mqedge " + test.want; line != want {
			t.Errorf("%s: the example is\n%s\nwant\n%s", situation, line, want)
		}
		_, _, err := Parse(slices.Concat(arguments, example.Command), len(arguments))
		must.Succeed(t, err)
	}
}

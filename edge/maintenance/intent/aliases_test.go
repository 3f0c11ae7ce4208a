package intent

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/maintenance/locate"
)

// onHost puts the edge on a host whose ports 1 to 3 listen on all addresses. Each endpoint is written as UPSTREAM ADDRESS SOURCE [NODE], and has a
// client. The source may be "removed".
func (e *edge) onHost(ip string, endpoints ...string) {
	wildcard, far := []netip.Addr{netip.IPv4Unspecified()}, []netip.Addr{netip.MustParseAddr("10.0.0.9")}
	e.View.Locate = func() locate.Map {
		return locate.Map{
			Names: map[string][]netip.Addr{"far": far, "tenant": far},
			Own:   []netip.Addr{netip.MustParseAddr(ip)}, Listening: map[uint16][]netip.Addr{1: wildcard, 2: wildcard, 3: wildcard},
		}
	}
	e.View.Upstreams = nil
	for _, text := range endpoints {
		words := append(strings.Fields(text), "")
		if e.View.Upstream(words[0]) == nil {
			e.View.Upstreams = append(e.View.Upstreams, Upstream{Name: words[0], OtherService: words[0] == "hooks"})
		}
		endpoint := Endpoint{Address: words[1], Source: words[2], Node: words[3], Connections: 1}
		if endpoint.Source == "removed" {
			endpoint.Source, endpoint.Absent = "", true
		}
		u := e.View.Upstream(words[0])
		u.Endpoints = append(u.Endpoints, endpoint)
	}
	e.reload()
}

func TestADrainCoversAliasesAndNamesDoubtfulEndpoints(t *testing.T) {
	n1 := Target{Node: "n1"}
	// The first character says whether an endpoint is drained (+), doubtful (?) or neither (-).
	for name, test := range map[string]struct {
		target    Target
		endpoints []string
	}{
		"replaced list":    {n1, []string{"+a 10.0.0.1:1 gossip n1", "-a 10.0.0.1:2 gossip n2", "+a 127.0.0.1:1 removed old", "-a 127.0.0.1:2 removed"}},
		"back to a list":   {n1, []string{"+a 127.0.0.1:1 static n1", "+a 10.0.0.1:1 removed old"}},
		"host name":        {n1, []string{"+a 10.0.0.9:1 gossip n1", "+a far:1 removed", "?a 127.0.0.1:1 removed"}},
		"by host":          {Target{Host: "10.0.0.1"}, []string{"+a 10.0.0.1:1 gossip", "+a 127.0.0.1:1 removed", "-a far:1 static"}},
		"by endpoint":      {Target{Endpoint: "10.0.0.1:1"}, []string{"+a 10.0.0.1:1 gossip", "+a 127.0.0.1:1 removed", "-b 127.0.0.1:1 static"}},
		"also announced":   {Target{Endpoint: "127.0.0.1:1"}, []string{"+a 127.0.0.1:1 static n1", "?a 10.0.0.1:1 gossip n1", "-a 10.0.0.1:2 gossip n2"}},
		"also listed":      {Target{Endpoint: "10.0.0.1:1"}, []string{"+a 10.0.0.1:1 gossip", "?a 127.0.0.1:1 static", "-a far:1 static"}},
		"only announced":   {Target{Endpoint: "127.0.0.1:1"}, []string{"+a 127.0.0.1:1 removed", "?a 10.0.0.1:1 gossip"}},
		"listed by name":   {Target{Endpoint: "far:1"}, []string{"+a far:1 static", "?a 10.0.0.9:1 gossip"}},
		"behind NAT":       {Target{Endpoint: "127.0.0.1:4"}, []string{"+a 127.0.0.1:4 static", "?a 10.0.0.1:4 gossip", "-a 127.0.0.2:4 static"}},
		"by former name":   {n1, []string{"+a 127.0.0.1:1 removed n1", "+a 10.0.0.1:1 gossip new", "+ws 10.0.0.1:2 gossip new"}},
		"former host name": {n1, []string{"+a far:1 removed n1", "+a 10.0.0.9:1 gossip new", "+ws 10.0.0.9:2 gossip new"}},
		"reused name":      {n1, []string{"+a 127.0.0.1:1 removed n1", "-a 10.0.0.1:1 gossip n0", "+a 10.0.0.1:2 gossip n1"}},
		"list and gossip":  {n1, []string{"+a 10.0.0.1:1 gossip n1", "+a 127.0.0.1:1 static old", "+ws 127.0.0.1:2 static old"}},
		"hashed upstream":  {n1, []string{"+a far:1 static n1", "-a far:2 static n2", "+hashed far:1 static", "-hashed far:2 static"}},
		"two candidates":   {n1, []string{"+a 10.0.0.1:1 static n1", "-a 127.0.0.2:1 static n2", "?a 127.0.0.1:1 removed"}},
		"shared proxy":     {n1, []string{"+a far:1 static n1", "?b tenant:1 static"}},
		"unknown socket":   {n1, []string{"+a 10.0.0.1:4 gossip n1", "?a 127.0.0.1:4 static old", "-a 127.0.0.1:5 static n2"}},
		"second network":   {n1, []string{"+a far:1 gossip n1", "-a far:2 gossip n2", "?a 10.1.0.9:1 removed old", "-a 10.1.0.9:2 removed n2"}},
		"other ports":      {n1, []string{"+a far:1 static n1", "?tls 10.0.0.9:2 static", "-tls 10.0.0.8:2 static", "-hooks far:3 static"}},
	} {
		t.Run(name, func(t *testing.T) {
			var endpoints []string
			want := make(map[byte][]string)
			for _, text := range test.endpoints {
				endpoints = append(endpoints, text[1:])
				want[text[0]] = append(want[text[0]], strings.Join(strings.Fields(text[1:])[:2], " "))
			}
			e := newEdge(t, "one")
			e.onHost("10.0.0.1", endpoints...)
			s, target := e.state(), e.find(test.target)
			if got := distinct(s.Of(target), EndpointState.Key); !slices.Equal(got, want['+']) {
				t.Errorf("the target means %q, want %q", got, want['+'])
			}
			if got := distinct(s.Doubtful(target), EndpointState.Key); !slices.Equal(got, want['?']) {
				t.Errorf("doubtful are %q, want %q", got, want['?'])
			}
			for _, local := range []bool{false, true} {
				e.drain(test.target, local)
				e.wantDrained(want['+']...)
				e.enable(test.target, local)
				e.wantDrained()
			}
		})
	}
}

func TestALoopbackAliasIsDrainedOnlyOnTheHostOfItsNode(t *testing.T) {
	one, two := pair(t)
	endpoints := []string{"a 10.0.0.1:1 gossip n1", "a 10.0.0.2:1 gossip n2", "a 127.0.0.1:1 removed"}
	one.onHost("10.0.0.1", endpoints...)
	two.onHost("10.0.0.2", endpoints...)
	one.drain(Target{Node: "n1"}, false)
	two.learn(one)
	two.wantDrained("a 10.0.0.1:1")

	one.drain(Target{Node: "n2"}, false)
	one.enable(Target{Node: "n1"}, false)
	two.learn(one)
	one.wantDrained("a 10.0.0.2:1")
	two.wantDrained("a 10.0.0.2:1", "a 127.0.0.1:1")
}

func TestAnAliasStaysDrainedWhenEitherEndpointLeavesTheView(t *testing.T) {
	const announced, listed = "a 10.0.0.1:1 gossip n1", "a 127.0.0.1:1 static old"
	e, n1 := newEdge(t, "one"), Target{Node: "n1"}
	e.onHost("10.0.0.1", announced, listed)
	e.drain(n1, false)
	alias := Subject{Place: Place{"a", "127.0.0.1:1"}, Node: "old"}
	for _, left := range []string{announced, listed} {
		e.onHost("10.0.0.1", left)
		d := e.state().Drains
		if _, drained := d.Of(alias); !drained || !d.Means(n1)(alias) {
			t.Errorf("with only %q left, the alias is no longer part of the drain", left)
		}
	}
}

func TestARemovedHostNameDoesNotPassItsDrainToANewEndpointAtItsIPAddress(t *testing.T) {
	const other = "a 10.0.0.2:1 static n2"
	retired := Subject{Place: Place{"a", "far:1"}, Node: "n1"}
	for _, target := range []Target{{Node: "n1"}, {Host: "far"}} {
		for _, successor := range []string{"a tenant:1 static n4", "a tenant:1 static", "a 10.0.0.9:1 gossip n4"} {
			e := newEdge(t, "one")
			e.onHost("10.0.0.1", "a far:1 static n1", other)
			e.drain(target, false)
			for _, endpoints := range [][]string{{successor, other, "a far:1 removed n1"}, {successor, other}} {
				e.onHost("10.0.0.1", endpoints...)
				d, added := e.state().Drains, e.View.Upstream("a").Endpoints[0].subject("a")
				if _, drained := d.Of(added); drained || d.Means(target)(added) {
					t.Errorf("the first of %q has inherited the drain of %+v", endpoints, target)
				}
				if _, drained := d.Of(retired); !drained || !d.Means(target)(retired) {
					t.Errorf("with %q, the drain of %+v misses the clients of the removed name", endpoints, target)
				}
			}
		}
	}
}

func TestANodeAtALoopbackAddressStaysDrainedWhenItsHostGetsAnotherAddress(t *testing.T) {
	for _, endpoint := range []string{"a 127.0.0.1:1 static n1", "a 127.0.0.1:1 static"} {
		e := newEdge(t, "one")
		e.onHost("10.0.0.1", "a 127.0.0.1:1 static n1")
		e.drain(Target{Node: "n1"}, false)
		e.onHost("10.0.0.2", endpoint)
		e.wantDrained("a 127.0.0.1:1")
	}
}

func TestTheDrainOfANodeSparesAnotherNodeAtTheLoopbackAddressOfAnotherHost(t *testing.T) {
	one, two := pair(t)
	one.onHost("10.0.0.1", "a 127.0.0.1:1 static n1")
	two.onHost("10.0.0.2", "a 127.0.0.1:1 static n2")
	isDrained := func(e *edge, node string) bool {
		_, drained := e.state().Drains.Of(Subject{Place: Place{"a", "127.0.0.1:1"}, Node: node})
		return drained
	}
	one.drain(Target{Node: "n1"}, false)
	two.learn(one)
	if isDrained(two, "n2") {
		t.Error("the drain of n1 has drained n2")
	}
	if !isDrained(one, "renamed") {
		t.Error("on the node's own host, another name ends its drain")
	}

	two.drain(Target{Node: "n2"}, false)
	one.learn(two)
	if !isDrained(one, "n1") || !isDrained(two, "n2") {
		t.Error("the two nodes cannot be drained together")
	}
}

func TestASecondAddressIsDoubtfulBeforeItHasClients(t *testing.T) {
	e := newEdge(t, "one")
	e.onHost("10.0.0.1", "a 127.0.0.1:1 static", "a 10.0.0.1:1 gossip")
	e.View.Upstreams[0].Endpoints[1].Connections = 0
	s := e.state()
	if got := distinct(s.Doubtful(e.find(Target{Endpoint: "127.0.0.1:1"})), EndpointState.Key); !slices.Equal(got, []string{"a 10.0.0.1:1"}) {
		t.Errorf("doubtful endpoints = %q, want the announced one", got)
	}
}

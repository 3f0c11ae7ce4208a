package access

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/route"
)

const (
	balancer = "10.0.0.1"
	outsider = "203.0.113.9"
)

type socket string

func (s socket) Peer() netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(string(s)), 4000)
}
func (socket) Local() netip.AddrPort { return netip.MustParseAddrPort("192.0.2.1:443") }

func peerAt(addr, commonName string) *Peer {
	p := NewPeer(socket(addr))
	p.UseTLS(proxyheader.TLS{Version: "TLSv1.3", ServerName: "edge.example", CommonName: commonName, Verified: commonName != ""}, nil)
	return &p
}

func networks(cidr string) *route.Networks {
	return route.NewNetworks([]netip.Prefix{netip.MustParsePrefix(cidr)})
}

func patterns(list ...string) *route.Patterns { return route.NewPatterns(list) }
func paths(list ...string) *route.Patterns    { return route.NewPatterns(route.PathPatterns(list)) }

// to is a rule with the name of its upstream; "" refuses.
type to struct {
	route.Rule
	upstream string
}

// policyOf returns a policy that trusts the balancer. Its upstreams are their names.
func policyOf(rest string, routes ...to) *Policy[string] {
	r := new(Routes[string])
	var rules []route.Rule
	for _, c := range routes {
		rules = append(rules, c.Rule)
	}
	for _, c := range append(routes, to{upstream: rest}) {
		r.Choices = append(r.Choices, Choice[string]{Upstream: c.upstream, Route: &c.upstream})
	}
	r.Table = route.NewTable(rules)
	return &Policy[string]{TrustForwarded: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, Routes: r}
}

func forwardedFor(chain ...string) *forwarded.Fields { return &forwarded.Fields{XForwardedFor: chain} }

// outcome returns the upstream of a request, or why it has none.
func outcome(t testing.TB, p *Policy[string], peer *Peer, r Request) string {
	t.Helper()
	d, err := p.Decide(peer, &r)
	for name, is := range map[string]error{"denied": ErrDenied, "banned": ErrBanned, "no route": ErrNoRoute, "bad request": ErrBadRequest} {
		if errors.Is(err, is) {
			if d.Upstream() != nil {
				t.Errorf("a request that is refused (%v) has an upstream", err)
			}
			return name
		}
	}
	return *d.Upstream()
}

func TestRulesApplyToTheClientThatATrustedBalancerNames(t *testing.T) {
	p := policyOf("public", to{route.Rule{Source: networks("10.0.0.0/8")}, "inner"})
	p.Deny, p.Blocked = networks(outsider+"/32"), func(id, _ string, _ netip.Addr) bool { return id == "stolen" }
	for _, c := range []struct {
		peer    string
		request Request
		want    string
	}{
		{outsider, Request{}, "denied"},
		{outsider, Request{Forwarded: forwardedFor("10.0.0.5")}, "denied"},
		{"198.51.100.1", Request{Forwarded: forwardedFor("10.0.0.5")}, "public"},
		{balancer, Request{}, "inner"},
		{balancer, Request{Forwarded: forwardedFor(outsider)}, "denied"},
		{balancer, Request{Forwarded: forwardedFor("10.0.0.5", "198.51.100.1")}, "public"},
		{balancer, Request{Forwarded: forwardedFor("10.0.0.5")}, "inner"},
		{balancer, Request{Forwarded: &forwarded.Fields{XForwardedFor: []string{outsider}, Forwarded: []string{"for=10.0.0.5"}}}, "bad request"},
		{balancer, Request{Forwarded: forwardedFor("10.0.0.5"), ClientID: "stolen"}, "banned"},
	} {
		if got := outcome(t, p, peerAt(c.peer, ""), c.request); got != c.want {
			t.Errorf("%+v from %s: %s, want %s", c.request.Forwarded, c.peer, got, c.want)
		}
	}
}

func TestTheCertificateOfABalancerNeverStandsForAClient(t *testing.T) {
	p := policyOf("", to{route.Rule{CommonName: patterns("*")}, "certified"})
	if got := outcome(t, p, peerAt(outsider, "device"), Request{Forwarded: forwardedFor()}); got != "certified" {
		t.Errorf("a client with its own certificate: %s", got)
	}
	offloaded := NewPeer(socket("192.0.2.200"))
	described := peerAt(balancer, "balancer").connInfo.TLS
	offloaded.UseHeader(proxyheader.Header{Source: socket(balancer).Peer(), Destination: socket("").Local(), TLS: described}, false)
	for _, peer := range []*Peer{peerAt(balancer, "balancer"), &offloaded} {
		for _, fields := range []*forwarded.Fields{forwardedFor(outsider), forwardedFor("unknown"), forwardedFor()} {
			d, err := p.Decide(peer, &Request{Forwarded: fields})
			header := must.Value(d.Client.AppendProxyHeader(nil, 2))(t)
			if !errors.Is(err, ErrNoRoute) || bytes.Contains(header, []byte("balancer")) {
				t.Errorf("%+v: %v, PROXY header %q", fields, err, header)
			}
			if told := d.Client.ProxyHeader().TLS; told.Verified {
				t.Errorf("%+v: the endpoint is told that the client has a verified certificate: %+v", fields, told)
			}
		}
	}
}

func TestAnEndpointIsToldOfTheClientAndOfTrustedBalancersOnly(t *testing.T) {
	p := policyOf("app")
	for peer, want := range map[string][2]string{
		balancer:       {outsider + ", 10.0.0.7, " + balancer, "PROXY TCP4 203.0.113.9 192.0.2.1 0 443\r\n"},
		"198.51.100.1": {"198.51.100.1", "PROXY TCP4 198.51.100.1 192.0.2.1 4000 443\r\n"},
	} {
		d, err := p.Decide(peerAt(peer, ""), &Request{Forwarded: forwardedFor("1.2.3.4, " + outsider + ", 10.0.0.7")})
		header := must.Value(d.Client.AppendProxyHeader(nil, 1))(t)
		if got := [2]string{d.Client.ForwardedFor(), string(header)}; err != nil || got != want {
			t.Errorf("from %s: %q, %v", peer, got, err)
		}
	}
}

func TestReachableListsWhereTheRequestsOfAConnectionCanGo(t *testing.T) {
	p := policyOf("rest",
		to{route.Rule{Protocols: []string{"http"}}, "web"},
		to{route.Rule{Path: paths("/closed")}, ""},
		to{route.Rule{Path: paths("/a"), ServerName: patterns("other.example")}, "other"},
		to{route.Rule{Source: networks("203.0.113.0/24")}, "near"},
	)
	for peer, want := range map[string][]string{outsider: {"", "near"}, "198.51.100.1": {"", "rest"}, balancer: {"", "near", "rest"}} {
		var got []string
		for _, u := range p.Reachable(peerAt(peer, ""), "grpc", peer == balancer) {
			if u == nil {
				u = new(string)
			}
			got = append(got, *u)
		}
		if !slices.Equal(got, want) {
			t.Errorf("from %s: %q, want %q", peer, got, want)
		}
	}
}

func TestADecisionForMQTTWithoutRoutesCostsNoAllocation(t *testing.T) {
	p, peer := &Policy[string]{Deny: networks("10.0.0.0/8")}, peerAt(outsider, "")
	if n := testing.AllocsPerRun(100, func() { p.Decide(peer, &Request{Protocol: "mqtt", ClientID: "device"}) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

package proxy

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/route"
)

// choice is a route to one endpoint.
type choice struct {
	name     string
	rule     route.Rule
	endpoint string
}

func sniRule(pattern string) route.Rule {
	return route.Rule{ServerName: route.NewPatterns([]string{pattern})}
}

// connectAs is a CONNECT with a user name.
func connectAs(id, username string) []byte {
	return testmqtt.Login{Level: 4, ClientID: id, Username: username}.Packet()
}

// routesTo returns routes with the times of s. Other clients take the route of s.
func routesTo(s *Settings, passedThrough bool, list ...choice) *Routes {
	r := &Routes{PassedThrough: passedThrough}
	var rules []route.Rule
	for _, c := range list {
		to := s.Route
		to.Upstream = poolOf("of "+c.name, c.endpoint)
		rules = append(rules, c.rule)
		r.Choices = append(r.Choices, Choice{Name: c.name, Kind: "test", Upstream: "of " + c.name, Share: c.rule.Share, Route: &to})
	}
	r.Choices = append(r.Choices, Choice{Upstream: "test", Route: &s.Route})
	r.Table = route.NewTable(rules)
	return r
}

func TestAClientTakesTheFirstRouteWhoseConditionsItMeets(t *testing.T) {
	t.Parallel()
	var nodes []*endpoint
	for range 4 {
		nodes = append(nodes, newEndpoint(t, nil))
	}
	s := settings(MQTT)
	s.Routes = routesTo(s, false,
		choice{"elsewhere", route.Rule{Source: route.NewNetworks([]netip.Prefix{netip.MustParsePrefix("127.0.0.9/32")})}, nodes[0].addr},
		choice{"gateways", route.Rule{ClientID: route.NewPatterns([]string{"gw-*"})}, nodes[1].addr},
		choice{"tenant", route.Rule{Username: route.NewPatterns([]string{"tenant-b/*"})}, nodes[2].addr},
	)
	r := newRig(t, s, nodes[3].addr)
	for i, c := range []struct{ source, id, user string }{
		{"127.0.0.9", "gw-1", ""}, {"", "gw-1", "tenant-b/x"}, {"", "d-1", "tenant-b/x"}, {"", "d-1", "tenant-a/x"},
	} {
		client := r.dialFrom(t, c.source)
		send(t, client, connectAs(c.id, c.user))
		nodes[i].next(t)
	}
	for i, want := range []RouteStats{
		{Name: "elsewhere", Upstream: "of elsewhere"}, {Name: "gateways", Upstream: "of gateways"}, {Name: "tenant", Upstream: "of tenant"}, {Upstream: "test"},
	} {
		want.Share, want.Clients = 100, 1
		if got := r.Stats().Routes[i]; got != want {
			t.Errorf("route %d: %+v, want %+v", i, got, want)
		}
	}
}

func TestClientsWithoutARouteAreRefusedForTheirOwnReason(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	s := settings(MQTT)
	s.Routes = routesTo(s, false, choice{"gateways", route.Rule{ClientID: route.NewPatterns([]string{"gw-*"})}, e.addr})
	s.Routes.Choices[1].Upstream = ""
	r := newRig(t, s)
	client := r.dial(t)
	send(t, client, connectAs("d-1", ""))
	receiveText(t, client, "\x20\x02\x00\x03") // server unavailable
	receiveEnd(t, client)
	r.wantRefused(t, "no_route", 403)
}

func TestNewRoutesApplyToNewConnectionsAndKeepTheNumbersOfOthers(t *testing.T) {
	t.Parallel()
	old, latest := newEndpoint(t, nil), newEndpoint(t, nil)
	s := settings(TCP)
	all := route.Rule{Source: route.NewNetworks([]netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")})}
	s.Routes = routesTo(s, false, choice{"all", all, old.addr})
	r := newRig(t, s, old.addr)
	first := r.dial(t)
	served := old.next(t)

	after := *s
	after.Routes = routesTo(&after, false, choice{"nobody", route.Rule{Share: route.None}, old.addr}, choice{"all", all, latest.addr})
	r.Configure(&after)
	r.dial(t)
	latest.next(t)
	r.open(t, 2)
	send(t, first, []byte("still here"))
	receiveText(t, served, "still here")
	if got := fmt.Sprint(r.Stats().Routes); got != fmt.Sprint([]RouteStats{
		{Name: "nobody", Upstream: "of nobody"}, {Name: "all", Upstream: "of all", Share: 100, Clients: 2, Connections: 2}, {Upstream: "test", Share: 100},
	}) {
		t.Errorf("the routes have %s", got)
	}
}

func TestTheMetricsOfRoutesNameNoClientsAndNeverDecrease(t *testing.T) {
	var counts routeCounts
	before := &Routes{Choices: []Choice{
		{Name: "client_id gw-1", Kind: "client_id", Upstream: "a"}, {Name: "client_id gw-2", Kind: "client_id", Upstream: "a"}, {Kind: "rest", Upstream: "b"},
	}}
	for i := range before.Choices {
		counts.add(&before.Choices[i])
	}
	after := &Routes{Choices: before.Choices[1:2]}
	for routes, want := range map[*Routes]string{before: "map[{ client_id a}:2 { rest b}:1]", after: "map[{ client_id a}:2]"} {
		if got := fmt.Sprint(counts.byKind(routes)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

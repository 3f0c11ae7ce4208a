package group

import (
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"testing"
)

func TestGroupsAreListedLargestFirst(t *testing.T) {
	client := func(name, address string) *Client {
		return &Client{Username: name, Address: netip.MustParseAddr(address), Attempts: 2}
	}
	all := slices.Values([]*Client{client("\xff", "10.0.0.1"), client("bob", "10.0.0.2"), client("bob", "2001:db8:0:1::1"), client("", "10.0.0.3")})
	for _, want := range []Counts{
		{By: ByUsername, Total: 4, Groups: []Group{{"bob", nil, 2, 4, nil}, {"", nil, 1, 2, nil}, {"\xff", []byte{0xff}, 1, 2, nil}}},
		{By: ByUsername, Total: 4, Groups: []Group{{"bob", nil, 2, 4, nil}}, MaxUnlisted: 1},
		{By: ByNetwork, Total: 4, Groups: []Group{{"10.0.0.0/24", nil, 3, 6, nil}, {"2001:db8::/56", nil, 1, 2, nil}}},
	} {
		if got := Count(all, want.By, len(want.Groups)); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestCountsAreExactWithMoreGroupsThanTheTableHolds(t *testing.T) {
	var all []*Client
	sizes := make(map[string]int)
	for i := range 4 * maxGroups {
		name := strconv.Itoa(i)
		sizes[name] = max(50-i, 1)
		all = append(all, slices.Repeat([]*Client{{Username: name}}, sizes[name])...)
	}
	for order := range 3 { // The large groups come first, last, and anywhere.
		got := Count(slices.Values(all), ByUsername, len(all))
		if got.Total != len(all) || len(got.Groups) > maxGroups || got.MaxUnlisted < 1 || got.MaxUnlisted > len(all)/maxGroups {
			t.Fatalf("order %d: %d clients in %d groups, others of up to %d", order, got.Total, len(got.Groups), got.MaxUnlisted)
		}
		listed := make(map[string]int)
		for _, g := range got.Groups {
			listed[g.Value] = g.Count
		}
		for name, size := range sizes {
			if n, found := listed[name]; found && n != size || !found && size > got.MaxUnlisted {
				t.Fatalf("order %d: group %s has %d clients, but is listed with %d", order, name, size, n)
			}
		}
		if slices.Reverse(all); order == 1 {
			rand.New(rand.NewPCG(1, 2)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		}
	}
}

func TestOnlyRefusedClientsAreCountedByReason(t *testing.T) {
	if by, err := ParseBy("tls-version", false); err != nil || by != ByTLSVersion {
		t.Errorf("got %q, %v", by, err)
	}
	if _, err := ParseBy("reason", false); err == nil {
		t.Error("open connections have no reason")
	}
	if _, err := ParseBy("reason", true); err != nil {
		t.Error(err)
	}
}

func TestGroupsOfEndpointsNameTheirNodes(t *testing.T) {
	all := []*Client{
		{Endpoint: "10.0.0.1:1883"}, // It was refused before the node was known.
		{Endpoint: "10.0.0.1:1883", Node: "node1"},
		{Endpoint: "10.0.0.1:1883", Node: "node1"},
		{Endpoint: "10.0.0.3:1883", EndpointName: "main", Node: "node3"},
		{Endpoint: "10.0.0.2:1883", EndpointName: "main", Node: "node2"},
		{},
	}
	want := []Group{
		{Value: "10.0.0.1:1883", Count: 3, Nodes: []string{"node1"}}, {Value: "main", Count: 2, Nodes: []string{"node2", "node3"}}, {Count: 1},
	}
	if got := Count(slices.Values(all), ByEndpoint, 10).Groups; !reflect.DeepEqual(got, want) {
		t.Errorf("groups = %+v, want %+v", got, want)
	}
}

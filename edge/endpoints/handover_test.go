package endpoints

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/internal/test/must"
)

// previousHandover has every key that commit 021041bf writes.
const previousHandover = `{"dns":[{"Addr":"d:1","Name":"","Weight":1,"MaxConnections":0,"Backup":false,"Source":"dns"}],` +
	`"dns_name":"emqx.test",` +
	`"gossip":[{"Addr":"g:1","Name":"","Weight":1,"MaxConnections":0,"Backup":false,"Source":"gossip"}],` +
	`"gossip_service":"mqtt",` +
	`"unready":[{"Addr":"g:2","Name":"","Weight":1,"MaxConnections":0,"Backup":false,"Source":"gossip"}],` +
	`"pods":[{"address":"p:3","name":"emqx-0","uid":"u0","namespace":"green"},` +
	`{"address":"p:2","name":"emqx-1","uid":"u1","serving":true,"terminating":true},` +
	`{"address":"p:1","name":"emqx.2","uid":"u2","terminating":true,"namespace":"green"}],` +
	`"endpoints_changed":"2026-01-02T03:04:05Z"}`

// inherit returns the inventory of a process that gets a handover. Its upstream uses all sources.
func inherit(t *testing.T, handover string, further ...discovery.SourceConfig) *discovery.Inventory {
	t.Helper()
	var h Handover
	must.Succeed(t, json.Unmarshal([]byte(handover), &h))
	u := configs.Upstream{Gossip: "mqtt", DNS: &configs.DNS{Name: "emqx.test"}, Kubernetes: &configs.Kubernetes{Service: "emqx"}}
	inventory := discovery.NewInventory(balancer.New("emqx", balancer.Options{}), h.State())
	inventory.Configure(nil, append(u.Sources(), further...))
	return inventory
}

func encode(t *testing.T, inventory *discovery.Inventory) string {
	t.Helper()
	return string(must.Value(json.Marshal(HandoverOf(inventory)))(t))
}

func TestAHandoverKeepsAllReportsAndWritesThemUnderOneKey(t *testing.T) {
	previous := inherit(t, previousHandover)
	handover := encode(t, previous)
	if got, want := inherit(t, handover).State(), previous.State(); !reflect.DeepEqual(got, want) {
		t.Errorf("the next process has %+v, want %+v", got, want)
	}
	var keys map[string]any
	must.Succeed(t, json.Unmarshal([]byte(handover), &keys))
	if got, want := slices.Sorted(maps.Keys(keys)), []string{"endpoints_changed", "source_reports"}; !slices.Equal(got, want) {
		t.Errorf("keys = %q, want %q", got, want)
	}
}

func TestTheNextProcessKnowsUnreadyEndpointsUnlessTheyAreTerminating(t *testing.T) {
	want := []balancer.Endpoint{
		{Addr: "p:2", Name: "emqx-1", Node: "emqx-1", Source: "kubernetes", Terminating: true},
		{Addr: "d:1", Weight: 1, Source: "dns"},
		{Addr: "g:1", Weight: 1, Source: "gossip"},
		{Addr: "p:3", Name: "emqx-0", Node: "emqx-0.green", Source: "kubernetes"},
		{Addr: "g:2", Weight: 1, Source: "gossip"},
	}
	if got := inherit(t, previousHandover).Known(); !slices.Equal(got, want) {
		t.Errorf("known are %+v, want %+v", got, want)
	}
}

func TestTheNextProcessKnowsWhyEndpointsAreAbsent(t *testing.T) {
	source := discovery.SourceConfig{Name: "other", Query: "emqx"}
	ofOther := discovery.Status{Presence: discovery.Announced, UID: "u3", Absence: "its check fails", Failing: true}
	previous := inherit(t, previousHandover, source)
	previous.Apply("other", discovery.Report{Unready: set("o:1"), Statuses: map[string]discovery.Status{"o:1": ofOther}})

	got := make(map[string]discovery.Status)
	for _, absent := range inherit(t, encode(t, previous), source).Absent() {
		got[absent.Endpoint.Address] = absent.Status
	}
	want := map[string]discovery.Status{
		"p:3": {Presence: discovery.Announced, UID: "u0", Absence: "pod is not serving", Failing: true},
		"p:1": {Presence: discovery.Withdrawn, UID: "u2", Absence: "pod is terminating"},
		"g:2": {Presence: discovery.Announced, Absence: "removed"}, // previousHandover has no statuses of gossip.
		"o:1": ofOther,
	}
	if !maps.Equal(got, want) {
		t.Errorf("absent are %+v, want %+v", got, want)
	}
}

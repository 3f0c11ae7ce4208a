package hook

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// Each testdata/COMMIT.json is the exhook.state_file that the program of that commit wrote, after four stand-ins for EMQX nodes had called
// OnProviderLoaded. 85c2d3c first wrote the format. 155e789 added problem, and 14d0f7ea ingress, unloaded, since and source. In the run of
// 021041bf, the hook server registered a further hook after the first node had loaded its list.
func TestStoredStateFilesOpenWhole(t *testing.T) {
	const (
		closed     = "EMQX closed the connection right after the answer to OnProviderLoaded, and has called no hook since"
		unloaded   = "it has unloaded its hooks: its exhook is disabled, or it has stopped"
		unanswered = " answered OnProviderLoaded, and no hooks are remembered or configured: start a "
		noProvider = "no provider" + unanswered + "provider, or list the hooks under exhook.hooks"
		noServer   = "no hook server" + unanswered + "hook server, or list the hooks under exhook.hooks"
	)
	answers := func(lines ...string) Answers { return Answers{Merged: specs(lines...), Known: specs(lines...)} }
	v2 := answers("client.connected", "client.authenticate", "message.publish alarms/+ sensors/#")
	longerV2 := answers("client.connected", "client.disconnected", "client.authenticate", "message.publish alarms/+ sensors/#")
	v3 := answers("client.authorize", "message.publish")
	v3WithIngress := answers("client.authorize", "message.ingress up/#", "message.publish")

	// node completes l with the request that the stand-in at an address has sent. Files have the time and the source together, or neither.
	node := func(v Version, address, since string, l Loaded) Loaded {
		name, release := "emqx@"+address, map[Version]string{V1: "4.4.19", V2: "5.8.9", V3: "6.1.0"}[v]
		l.Version, l.Broker = v, Broker{Node: name, Version: release, Cluster: "emqxcl", Description: "EMQX"}
		l.Request = slices.Concat(submessage(1, text(1, release), text(2, "EMQX")),
			submessage(2, text(1, name), text(2, release), text(3, "EMQX"), text(4, "emqxcl")))
		if since != "" {
			l.Since, l.Source = must.Value(time.Parse(time.RFC3339, since))(t), netip.MustParseAddr(address)
		}
		return l
	}
	for commit, want := range map[string]State{
		"85c2d3c": {map[Version]Answers{V1: answers("client.check_acl"), V2: v2, V3: v3}, Nodes{[]Loaded{
			node(V2, "192.0.2.2", "", Loaded{}),
			node(V3, "192.0.2.3", "", Loaded{}),
			node(V2, "192.0.2.4", "", Loaded{}),
			node(V1, "192.0.2.5", "", Loaded{}),
		}}},
		"155e789": {map[Version]Answers{V2: v2, V3: v3}, Nodes{[]Loaded{
			node(V2, "192.0.2.2", "", Loaded{}),
			node(V3, "192.0.2.3", "", Loaded{Problem: closed}),
			node(V2, "192.0.2.4", "", Loaded{Problem: closed}),
			node(V1, "192.0.2.5", "", Loaded{Problem: noProvider}),
		}}},
		"14d0f7ea": {map[Version]Answers{V2: v2, V3: v3WithIngress}, Nodes{[]Loaded{
			node(V2, "192.0.2.2", "2027-01-09T18:58:20.326524949Z", Loaded{}),
			node(V3, "192.0.2.3", "2027-01-09T18:58:20.527498043Z", Loaded{Problem: closed}),
			node(V1, "192.0.2.5", "2027-01-09T18:58:25.460591957Z", Loaded{Problem: noServer}),
			node(V2, "192.0.2.4", "2027-01-09T18:58:20.575130469Z", Loaded{Problem: unloaded, Unloaded: true}),
		}}},
		"021041bf": {map[Version]Answers{V2: longerV2, V3: v3WithIngress}, Nodes{[]Loaded{
			node(V2, "192.0.2.2", "2027-01-09T18:58:20.102792276Z", Loaded{Hooks: v2.Known}),
			node(V3, "192.0.2.3", "2027-01-09T18:58:20.307827367Z", Loaded{Problem: closed}),
			node(V1, "192.0.2.5", "2027-01-09T18:58:27.894467286Z", Loaded{Problem: noServer}),
			node(V2, "192.0.2.4", "2027-01-09T18:58:23.004222082Z", Loaded{Problem: unloaded, Unloaded: true}),
		}}},
	} {
		if got, err := LoadState("testdata/" + commit + ".json"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("the file of %s gives %v and\n%+v\nwant\n%+v", commit, err, got, want)
		}
	}
}

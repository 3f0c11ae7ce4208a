package main

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs/starter"
)

func (r *initReport) adviseHooks(s starter.Setup) {
	r.advise("Let EMQX call its hooks through mqedge, and list them under exhook.hooks:",
		fmt.Sprintf(`  exhook.servers = [{name = hooks, url = "http://%s", failed_action = deny, auto_reconnect = 2s}]`, s.HookBind()),
		"Only if the hooks authenticate ALL clients, add this, or a node without its hooks accepts every password. It replaces",
		"EMQX's own authenticators, and locks out whoever the hooks do not accept:",
		"  authentication = [{mechanism = scram, backend = built_in_database}]    # EMQX 4: allow_anonymous = false")
	if s.NeedsSidecars() {
		r.adviseSidecars(s)
	}
}

func (r *initReport) adviseSidecars(s starter.Setup) {
	r.advise("These nodes are not on this host, and cannot reach that address: "+strings.Join(s.RemoteNodes, ", "),
		"Each needs a sidecar that shares its network namespace. Copy "+sidecarFile+" there, and run:",
		"  mqedge run "+sidecarFile,
		"  mqedge status --admin "+starter.SidecarAdmin+"    # lists the node once it has loaded its hooks",
		"With a gossip section in both files, the edge sends no devices to a node whose sidecar sees it lose its hooks. Without",
		"gossip, it lists the warning hooks_unused unless a node calls it; if all nodes use sidecars, remove the hooks from "+initFile+".")
	if slices.ContainsFunc(s.Hooks, isLoopbackAddress) {
		r.advise("A sidecar cannot reach the hook servers at this host's loopback address. Unless each node has its own, correct the",
			"endpoints in "+sidecarFile+".")
	}
}

func isLoopbackAddress(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

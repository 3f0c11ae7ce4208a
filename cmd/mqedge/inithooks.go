package main

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs/starter"
)

func (r *initReport) adviseHooks(s starter.Setup) {
	r.advise("Let EMQX call its hooks through mqedge:",
		fmt.Sprintf(`  exhook.servers = [{name = hooks, url = "http://%s", failed_action = deny}]`, s.HookBind()),
		"A node that cannot load its hooks from there ACCEPTS EVERY PASSWORD. So start mqedge first, in the node's network",
		"namespace, which for a container is not the host's by default. List your hooks in exhook.hooks, so that a node gets",
		"them even if no hook server has ever been up.")
	if s.NeedsSidecars() {
		r.adviseSidecars(s)
	}
	if s.LiveMoves {
		r.advise("With hide_takeovers, hook servers do not get client.disconnected with the reason takenover. From EMQX 5.9 on it follows",
			"client.connected, and would make every moved device look offline.")
	}
}

func (r *initReport) adviseSidecars(s starter.Setup) {
	r.advise("These nodes are not on this host, and cannot reach that address: "+strings.Join(s.RemoteNodes, ", "),
		"Each needs a sidecar that shares its network namespace. Copy "+sidecarFile+" there, and run:",
		"  mqedge run "+sidecarFile,
		"  mqedge status --admin "+starter.SidecarAdmin+"    # lists the node once it has loaded its hooks",
		"With a gossip section in both files, the edge sends no devices to a node whose sidecar sees it lose its hooks. Nobody",
		"notices a node that starts while its sidecar is down. Without gossip, the edge lists the warning hooks_unused unless a",
		"node calls it. If all nodes use sidecars, you can check those yourself and remove the hooks from "+initFile+".")
	if slices.ContainsFunc(s.Hooks, isLoopbackAddress) {
		r.advise("A sidecar cannot reach the hook servers at this host's loopback address. Unless each node has its own, correct the",
			"endpoints in "+sidecarFile+".")
	}
}

func isLoopbackAddress(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

package main

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
)

// adviseExHook says how to connect EMQX to the hooks that these files serve.
func (r *initReport) adviseExHook(files, bind string) {
	r.advise("List your hooks under exhook.hooks in "+files+", and let EMQX call them through mqedge:",
		fmt.Sprintf(`  exhook.servers = [{name = hooks, url = "http://%s", failed_action = deny, auto_reconnect = 2s}]`, bind),
		"Only if the hooks authenticate ALL clients, add this, or a node without its hooks accepts every password. It replaces",
		"EMQX's own authenticators, and locks out whoever the hooks do not accept:",
		"  authentication = [{mechanism = scram, backend = built_in_database}]    # EMQX 4: allow_anonymous = false")
}

func (r *initReport) adviseHooks(s starter.Setup) {
	r.adviseExHook(filesWithHooks(s), s.HookBind())
	if s.Discovers() && len(s.NodePorts) > 1 {
		r.advise("The edges can avoid a node without its hooks at once if they know which one it is. So with several nodes on a host,",
			"set each node in "+agentFile+" to the name that it has in EMQX, such as emqx1@10.0.0.5.",
			"To have init ask for these names, give it the nodes' addresses first, and then add --gossip and --hooks with --from.")
	}
	if s.NeedsSidecars() {
		r.advise("Nodes on other hosts cannot reach that URL without a sidecar: "+strings.Join(s.RemoteNodes, ", "),
			"Copy "+sidecarFile+" there, and run it before EMQX starts:",
			"  mqedge run "+sidecarFile)
	}
	r.adviseHookReach(s, remoteHookFile(s))
}

// adviseHookReach warns of loopback addresses on the way of a hook call. file is the configuration for the EMQX hosts, or "".
func (r *initReport) adviseHookReach(s starter.Setup, file string) {
	if s.Docker {
		r.advise("Only containers with --network host can reach that URL.")
	}
	if file != "" && slices.ContainsFunc(s.Hooks, isLoopbackAddress) {
		r.advise("A hook server has a loopback address. Unless each EMQX host runs one, correct it in " + file + ".")
	}
}

// remoteHookFile returns the file that serves hooks on the nodes' hosts, or "" if there is none.
func remoteHookFile(s starter.Setup) string {
	switch {
	case s.HasAgents():
		return agentFile
	case s.NeedsSidecars():
		return sidecarFile
	}
	return ""
}

func filesWithHooks(s starter.Setup) string {
	var files []string
	if s.EdgeServesHooks() {
		files = append(files, initFile)
	}
	if file := remoteHookFile(s); file != "" {
		files = append(files, file)
	}
	return strings.Join(files, " and ")
}

func isLoopbackAddress(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

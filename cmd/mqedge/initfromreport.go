package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/extend"
	"github.com/mqedge/mqedge/cmd/mqedge/starter"
)

// `mqedge init --from` writes extended copies of the existing configuration files. It may also write new files for agents, which announce a
// host's EMQX nodes, or for a sidecar, which balances a node's hook calls. This file tells the operator how to install them.

// installedAgentFile is the file that the unit mqedge-agent reads.
const installedAgentFile = "/etc/mqedge/" + agentFile

// printSummary shows the differences, and says how to apply them.
func (x *initFrom) printSummary(site *extend.Site, added additions) {
	r := &x.report
	if len(added.outputs) == 0 {
		r.say("there is nothing to add to %s, so nothing was written", x.file)
		return
	}
	var copies []extend.Output
	var newAgentFiles []string
	for _, o := range added.outputs {
		isExtendedCopy, isSidecar := o.Original != "", filepath.Base(o.Name) == sidecarFile
		switch {
		case isExtendedCopy:
			r.say("%s", o.Difference)
			copies = append(copies, o)
		case !isSidecar:
			newAgentFiles = append(newAgentFiles, o.Name)
		}
	}
	r.say("wrote %s", strings.Join(added.names(), ", "))
	if added.keyFile != "" {
		r.adviseKeyAccess(added.keyFile)
	}
	x.adviseReloads(copies)
	if x.offline && !r.login.IsAnonymous() {
		r.advise("The login was not tried. Create its user and its ACL rules in EMQX before you reload.")
	}
	if x.setup.LiveMoves {
		r.advise("Some devices can move live only after they have connected again. `mqedge drain NODE --dry-run` counts them.")
	}
	x.adviseDiscovery(site, added.services, newAgentFiles)
	if len(added.hookFiles) > 0 {
		x.adviseHooks(site, added.hookFiles)
	}
	r.say("\n%s", strings.Join(r.advice, "\n\n"))
}

// adviseReloads says how to put the extended copies in force. A process reloads the file that it was started with, and -c only
// supplies its admin address. So each command must replace that very file, or the reload would succeed and change nothing.
func (x *initFrom) adviseReloads(copies []extend.Output) {
	var reloads, installs, renames []string
	for _, o := range copies {
		rename := fmt.Sprintf("  mv %s %s", shellPath(o.Name), shellPath(o.Original))
		isInstalledElsewhere := extend.IsAgentOfOneHost(o.Original) // agent-HOST.yaml is this host's copy of HOST's agent.yaml.
		if !isInstalledElsewhere {
			reloads = append(reloads, rename+" && mqedge reload -c "+shellPath(o.Original))
			continue
		}
		installs = append(installs, fmt.Sprintf("  cp %s %s && mqedge reload -c %[2]s", shellPath(filepath.Base(o.Name)), installedAgentFile))
		renames = append(renames, rename)
	}
	if len(reloads) > 0 {
		x.report.advise("Apply the changes on each host that uses the file, in the place where it is installed. No client is disconnected:",
			strings.Join(reloads, "\n"),
			"If mqedge is not running yet, run only the mv, and then start it.")
	}
	if len(installs) > 0 {
		x.report.advise("Copy each agent's new file to its host, and run its command there. If a host's "+agentFile+" was edited there, or has",
			"no copy here, add the lines shown above to it instead, because the agent withdraws each node that its file lacks.",
			strings.Join(installs, "\n"),
			"Then update the copies on this host, from which init starts the next time:",
			strings.Join(renames, "\n"))
	}
}

// installedNames lists files for a message. If any is an agent-HOST.yaml, the agents' files become "each host's agent.yaml".
func installedNames(files []string) string {
	var names []string
	severalHosts := slices.ContainsFunc(files, extend.IsAgentOfOneHost)
	for _, name := range files {
		isAgent := extend.IsAgentOfOneHost(name) || filepath.Base(name) == agentFile
		if isAgent && severalHosts {
			name = "each host's " + agentFile
		}
		names = append(names, name)
	}
	return strings.Join(slices.Compact(names), " and ")
}

func (x *initFrom) adviseDiscovery(site *extend.Site, services, agents []string) {
	r := &x.report
	if len(agents) > 0 {
		r.advise(gossipPortsAdvice(x.setup),
			fmt.Sprintf("Put the key and the agent's file (%s) into /etc/mqedge on the host of its nodes,", strings.Join(agents, ", ")),
			"the latter as "+agentFile+", and run there:",
			startAgent)
	}
	if slices.ContainsFunc(agents, extend.IsAgentOfOneHost) {
		r.advise("Keep the files of other hosts here, so that init can extend them later. If one is for this host, rename it to " + agentFile + ".")
	}
	if all := slices.Concat(site.PresentServices(), services); x.setup.Docker && len(all) > 0 {
		r.advise(labelsAdvice(site, all)...)
	}
	if len(services) > 0 {
		r.advise("The listed endpoints stay in use. Remove a node's entries only when `mqedge status` on each edge shows it as ANNOUNCED",
			"at its host's address. Their clients stay connected. The nodes must listen on an address that all edges can reach.")
	}
}

// labelsAdvice shows labels for each port of a node, because draining a container covers only the ports that it announces.
func labelsAdvice(site *extend.Site, services []string) []string {
	var perPort []string
	for _, service := range services {
		perPort = append(perPort, slices.Repeat([]string{service}, site.MaxPorts(service))...)
	}
	lines := []string{"mqedge's user needs access to Docker's socket, and each EMQX container needs these labels:"}
	if len(perPort) == 1 {
		return append(lines, "  --label mqedge.service="+shellWord(services[0]),
			"Unless the upstream uses EMQX's default TCP listener, add --label mqedge.port=PORT, with the port inside the container.",
			"If a node has several ports, number the labels of each: mqedge.0.service, mqedge.0.port, mqedge.1.service and so on.")
	}
	for i, service := range perPort {
		lines = append(lines, fmt.Sprintf("  --label mqedge.%d.service=%s --label mqedge.%[1]d.port=PORT", i, shellWord(service)))
	}
	return append(lines, "Use one line for each port of the node, and replace PORT with the port inside the container.")
}

func (x *initFrom) adviseHooks(site *extend.Site, files []string) {
	r := &x.report
	r.adviseExHook(installedNames(files), site.HookBind())
	if sidecar := site.Path(sidecarFile); files[len(files)-1] == sidecar { // AddHooks lists a new sidecar file last.
		r.advise("Nodes on other hosts cannot reach that URL without a sidecar. Copy "+sidecar+" there, and run it before EMQX starts:",
			"  mqedge run "+sidecarFile)
	}
	remote := slices.DeleteFunc(slices.Clone(files), func(file string) bool { return file == x.file })
	r.adviseHookReach(x.setup, installedNames(remote))
	x.adviseHookSafeTopic(site)
	for _, u := range site.Config().Upstreams {
		if u.Health.Delivery != nil {
			r.advise("The hooks must allow the login and the topic of the delivery check, or a node that calls them gets no clients.",
				"If the check has no login, add one first with --username and --password-file.")
			return
		}
	}
}

// adviseHookSafeTopic leaves the change to the operator, because a node whose ACL refuses the new topic would fail the delivery check.
func (x *initFrom) adviseHookSafeTopic(site *extend.Site) {
	reachesHooks := func(topic string) bool { return !strings.HasPrefix(topic+"/", "$SYS/") }
	topicsAreUnknown := !site.IsEdge() // The file of an agent does not show the checks of its edges.
	if topicsAreUnknown || slices.ContainsFunc(site.DeliveryTopics(), reachesHooks) {
		x.report.advise("A message.publish hook gets every test message of a delivery check, unless its topic is below $SYS/. For such a hook,",
			fmt.Sprintf("first let EMQX's ACL allow the check to publish and subscribe to %s/#.", starter.HookSafeTopic),
			fmt.Sprintf("Then set topic: %s under health.delivery on each edge that has the check, and reload it.", starter.HookSafeTopic))
	}
}

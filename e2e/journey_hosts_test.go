package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// hostsJourney is a journey whose nodes each have a host and an agent of their own. Hosts are known by the last part of their address.
type hostsJourney struct {
	*journey
	agents map[int]*edge
}

func TestLongTheGuidesMigrateSeveralHostsAndThenAddRetireAndReplaceOne(t *testing.T) {
	t.Parallel()
	j := hostsJourney{newJourney(t, "hosts", 6), make(map[int]*edge)}
	j.startNodeOn(3)
	j.startNodeOn(4)
	upstream := regexp.MustCompile(`(?s)upstream mqtt_broker \{.*?\}`)
	j.startNginx(upstream.ReplaceAllString(string(mustRead(t, guideNginxFile)), "upstream mqtt_broker { server 10.0.0.3:1883; server 10.0.0.4:1883; }"))
	defer j.disconnect()

	j.migrate(j.addGossip, j.installAgents, j.removeList, j.addHooksAsPrinted, j.addEdge, j.restartNodes, j.addHost, j.retireHost)
	j.replaceHost()

	j.shell.await("mqedge status --check")
	j.shell.await("ssh 10.0.0.2 mqedge status --check")
	for number := range j.agents {
		j.shell.await(fmt.Sprintf("ssh %s mqedge status --check -c /etc/mqedge/agent.yaml", j.host(number).gossipAddr))
	}
}

func (j hostsJourney) host(number int) guideHost { return j.hosts[number-1] }

func (j hostsJourney) nodeName(number int) string { return "emqx@" + j.host(number).gossipAddr }

func (j hostsJourney) startNodeOn(number int) { j.startNode(j.host(number), j.nodeName(number), 1883) }

func (j hostsJourney) installAgents() {
	j.installAgent(3)
	j.installAgent(4)
}

// commandsFor returns the commands of a section of the gossip guide, with one of the test's hosts in place of the guide's EMQX host.
func (j hostsJourney) commandsFor(number int, heading string) []string {
	commands := sectionCommands(j.t, gossipGuide, heading)
	for i, command := range commands {
		commands[i] = regexp.MustCompile(`10\.0\.0\.1[1-4]`).ReplaceAllString(command, j.host(number).gossipAddr)
	}
	return commands
}

func (j hostsJourney) installAgent(number int) {
	j.shell.run(j.commandsFor(number, "2. Start the agents")...)
	j.agents[number] = j.host(number).startService("agent.yaml")
}

// addHooksAsPrinted runs each agent's command in the directory to which scp has copied its file.
func (j hostsJourney) addHooksAsPrinted() {
	j.startHookServers()
	printed := j.shell.run(j.hookCommands()[0])
	for number := range j.agents {
		address := j.host(number).gossipAddr
		file := "agent-" + address + ".yaml.new"
		commands := regexp.MustCompile(`(?m)^  \w+ `+file+` .*`).FindAllString(printed, -1)
		if len(commands) != 2 {
			j.t.Fatalf("want one command for the agent's host and one for this host, got %q:\n%s", commands, printed)
		}
		j.shell.run(fmt.Sprintf("scp %s %s:%[1]s", file, address), fmt.Sprintf("ssh %s '%s'", address, commands[0]), commands[1])
	}
}

// addHost first copies another host's file unchanged, which doctor must point out.
func (j hostsJourney) addHost() {
	const note = "not this host's"
	commands := j.commandsFor(5, "Add a host")
	doctor := commands[0] + " || true" // Its exit code also depends on the kernel's settings.
	j.installWithFileOf(5, 3)
	j.shell.await(doctor, note, j.host(3).gossipAddr)
	j.correctFile(5, 3)
	if said := j.shell.run(doctor); strings.Contains(said, note) {
		j.t.Errorf("doctor objects to the corrected file:\n%s", said)
	}
	j.shell.await(commands[1], j.nodeName(5))
	j.shell.run(strings.Replace(commands[2], "emqx", "mqtt_broker", 1) + " --over 0s")
}

func (j hostsJourney) retireHost() {
	commands := j.commandsFor(3, "Retire a host")
	j.shell.run(commands[0]+" --over 0s", commands[1])
	j.stopHost(3, syscall.SIGTERM)
	j.awaitNodes()
	j.shell.run(commands[2:]...)
}

// replaceHost restores a failed host's file on a host with another name and address.
func (j hostsJourney) replaceHost() {
	disconnects := j.disconnects.Load()
	for _, e := range j.edges {
		disconnects += int64(e.endpoint("mqtt_broker", j.host(4).gossipAddr+":1883").Connections)
	}
	j.stopHost(4, syscall.SIGKILL)
	j.installWithFileOf(6, 4)
	j.agents[6].awaitProblem("nothing_announced", j.host(4).gossipAddr)
	j.correctFile(6, 4)
	for _, e := range j.edges {
		e.awaitProblem("member_unreachable", "host4-agent")
	}
	for _, command := range sectionCommands(j.t, gossipGuide, "Replace a failed host") {
		j.shell.run(strings.ReplaceAll(command, "node3-agent", "host4-agent"))
	}
	j.connect(j.second, 2)
	j.wantDisconnects(disconnects)
}

func (j hostsJourney) installWithFileOf(number, other int) {
	j.shell.run(fmt.Sprintf("cp agent-10.0.0.%d.yaml agent-10.0.0.%d.yaml", other, number))
	j.installAgent(number)
	j.startNodeOn(number)
	j.nodes[len(j.nodes)-1].loadHooksAtAgent()
}

func (j hostsJourney) correctFile(number, other int) {
	j.host(number).console().run(fmt.Sprintf("sed -i s/10.0.0.%d/10.0.0.%d/g agent.yaml && mqedge reload -c agent.yaml", other, number))
	j.awaitNodes()
}

// stopHost ends a host's agent with a signal, and then its node.
func (j hostsJourney) stopHost(number int, signal syscall.Signal) {
	j.agents[number].signal(signal)
	j.agents[number].exit()
	delete(j.agents, number)
	i := slices.IndexFunc(j.nodes, func(n *guideNode) bool { return n.on.number == number })
	j.nodes[i].stop()
	j.nodes = slices.Delete(j.nodes, i, i+1)
}

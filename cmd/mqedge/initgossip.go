package main

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
)

const startAgent = "  mqedge run " + agentFile + "    # or, with the files in /etc/mqedge: systemctl enable --now mqedge-agent"

// completeDiscovery checks init's arguments and adds them to a setup with --gossip or --docker. They are then ports instead of nodes.
func completeDiscovery(s *starter.Setup, args []string) error {
	hasOnlyDocker := !s.HasAgents()
	switch {
	case hasOnlyDocker && len(args) > 0:
		return errors.New("--docker finds the nodes by the labels of their containers: remove " + shellWord(args[0]))
	case !s.Docker && len(args) == 0:
		return errors.New("--gossip needs the MQTT port of each node on an EMQX host, such as 1883, or --docker")
	}
	return completeGossip(s, args)
}

// completeGossip adds the default port to the edges, and the ports that agents announce.
func completeGossip(s *starter.Setup, args []string) error {
	for i, edge := range s.Edges {
		if isNumber(edge) {
			return fmt.Errorf("--gossip: %s is not the address of an edge: write the edges first, as in --gossip 10.0.0.1,10.0.0.2 1883", edge)
		}
		s.Edges[i] = starter.WithPort(edge, starter.GossipPort)
		_, port, err := net.SplitHostPort(s.Edges[i]) // The check of the file explains an invalid address.
		if err == nil && port != s.EdgeGossipPort() {
			return fmt.Errorf("--gossip: %s and %s have different ports, but the edges share one file: give them the same", s.Edges[0], s.Edges[i])
		}
	}
	var err error
	s.NodePorts, err = parseNodePorts(args)
	return err
}

func isNumber(text string) bool {
	_, err := strconv.Atoi(text)
	return err == nil
}

// parseNodePorts returns the ports of each node. Arguments and commas separate nodes, and + joins the ports of one node.
func parseNodePorts(args []string) (nodes [][]int, err error) {
	var all []int
	for _, node := range splitAtCommas(args) {
		var ports []int
		for text := range strings.SplitSeq(node, "+") {
			port, err := strconv.ParseUint(text, 10, 16)
			if err != nil || port == 0 {
				return nil, fmt.Errorf("%q is %w: with --gossip, list the MQTT ports of an EMQX host, such as 1883, and separate the edges by commas", text, errNotAPort)
			}
			if slices.Contains(all, int(port)) {
				return nil, fmt.Errorf("the port %d is given twice", port)
			}
			ports, all = append(ports, int(port)), append(all, int(port))
		}
		nodes = append(nodes, ports)
	}
	return nodes, nil
}

// adviseContainers says what EMQX's containers need to be found.
func (r *initReport) adviseContainers() {
	r.advise("Start each EMQX container with these options:",
		"  --label mqedge.service=emqx -e EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true",
		"  # EMQX 4: -e EMQX_LISTENER__TCP__EXTERNAL__PROXY_PROTOCOL=on")
}

// adviseKeyAccess says how the mqedge of another user gets to read files that only their owner can read.
func (r *initReport) adviseKeyAccess(files ...string) {
	runner, group := "The service of a package runs", "mqedge"
	if configs.InImage() {
		runner, group = "Without --user, a container runs", imageGroup
	}
	var paths []string
	for _, file := range files {
		paths = append(paths, shellPath(file))
	}
	r.advise("Every edge and agent must be able to read the gossip key. "+runner+" in the group "+group+", so it needs:",
		fmt.Sprintf("  sudo chgrp %s %s && sudo chmod g+r %[2]s", group, strings.Join(paths, " ")))
}

// adviseAgents says which host needs which files.
func (r *initReport) adviseAgents(s starter.Setup) {
	network := gossipPortsAdvice(s)
	edges := fmt.Sprintf("Each edge needs %s, %s and the certificate.", initFile, gossipKeyFile)
	if configs.InImage() {
		// The image's health check and its commands find the admin address only in a file with the default name.
		r.advise(network+" "+edges,
			fmt.Sprintf("Copy %s, and %s as %s, into a new DIRECTORY on each EMQX host, and run there:", gossipKeyFile, agentFile, initFile),
			"  "+runInImage("mqedge-agent", hostNetwork, s.Docker))
		return
	}
	r.advise(network+" "+edges,
		fmt.Sprintf("Copy %s and %s to each EMQX host, and run there:", agentFile, gossipKeyFile),
		startAgent)
}

func gossipPortsAdvice(s starter.Setup) string {
	return fmt.Sprintf("Open ports %s and %s between all hosts, for TCP and UDP.", s.EdgeGossipPort(), s.AgentGossipPort())
}

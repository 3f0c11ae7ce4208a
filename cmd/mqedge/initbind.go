package main

import (
	"net"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
)

const defaultTLSPort = "8883"

// chooseBind completes the value of --bind. Unless that names a host, an edge with the test certificate serves only its own host, because
// the nodes of a trial seldom have passwords. behindDockerPorts says that other hosts reach the edge only at ports that Docker publishes.
func chooseBind(s *starter.Setup, behindDockerPorts bool) {
	port := strings.TrimPrefix(s.Bind, ":")
	switch {
	case port == "":
		port = defaultTLSPort
	case !isNumber(port):
		s.Bind = starter.WithPort(s.Bind, defaultTLSPort)
		return
	}
	switch hasTestCertificate := s.Cert == ""; {
	case !hasTestCertificate:
		s.Bind, s.Reach = net.JoinHostPort("0.0.0.0", port), starter.AllHosts
	case behindDockerPorts && !s.Discovers(): // The commands for gossip and for Docker's labels use the host's network.
		s.Bind, s.Reach = net.JoinHostPort("0.0.0.0", port), starter.PublishedPorts
	default:
		s.Bind, s.Reach = net.JoinHostPort("127.0.0.1", port), starter.ThisHost
	}
}

// isBehindDockerPorts reports whether this is a container with its own network. With --network host, which makes -p ineffective, a
// container sees the bridge of its engine.
func isBehindDockerPorts() bool {
	interfaces, err := net.Interfaces()
	isEngineBridge := func(i net.Interface) bool { return i.Name == "docker0" || i.Name == "podman0" }
	return configs.InImage() && err == nil && !slices.ContainsFunc(interfaces, isEngineBridge)
}

// adviseGoingPublic says how to admit other hosts, if init has kept them out.
func (r *initReport) adviseGoingPublic(s starter.Setup) {
	const prepare = "To admit other hosts, give EMQX passwords, and replace the test certificate."
	switch s.Reach {
	case starter.ThisHost:
		// A reload would fail, because it opens the new address while the previous one is still in use.
		r.advise("Only this host can connect. "+prepare, "Then set bind: "+s.PublicBind()+" in "+initFile+", and restart mqedge.")
	case starter.PublishedPorts:
		r.advise("With the -p option below, only this host can connect. "+prepare,
			"Then start the container without the 127.0.0.1: in that option.",
			"If you need --network host instead, as for nodes or hooks on 127.0.0.1, first change 0.0.0.0 to 127.0.0.1 in "+initFile+".")
	case starter.NamedHost, starter.AllHosts:
	}
}

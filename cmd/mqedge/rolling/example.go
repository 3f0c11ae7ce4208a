package rolling

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Example is a rolling restart of the nodes of a real edge, which an operator can copy.
//
// A node's name is rarely a host that ssh can reach. init calls the nodes node1 or emqx@10.0.0.11, and ssh reads the second form as a login
// of the user emqx. So the example writes each node as NAME=VALUE, where VALUE, such as the host, replaces {} in the command.
type Example struct {
	Nodes   []Node
	Command Command
	// Assumption tells the operator how the command expects EMQX to be installed. The edge cannot know that.
	Assumption string
}

// server is an EMQX node, with what the edge knows about the place where it runs.
type server struct {
	name      string
	address   string // The address of its first endpoint.
	host      string
	container string // It is empty unless Docker discovery has found the node.
}

// ExampleFor returns an example with all nodes of an edge's status. It has no nodes if the edge has none. isLocal reports whether a host is
// the one on which the operator will run the example.
func ExampleFor(s admin.Status, isLocal func(host string) bool) Example {
	servers := serversOf(s)
	areContainers := !slices.ContainsFunc(servers, func(one server) bool { return one.container == "" })
	areLocal := func() bool { return !slices.ContainsFunc(servers, func(one server) bool { return !isLocal(one.host) }) }
	switch {
	case areContainers && areLocal():
		return Example{
			Nodes:      nodesOf(servers, func(one server) string { return one.container }),
			Command:    Command{"docker", "restart", placeholder},
			Assumption: "It restarts the containers on this host.",
		}
	case areContainers:
		return Example{
			Nodes:      nodesOf(servers, func(one server) string { return one.container + "@" + one.host }),
			Command:    Command{"sh", "-c", `ssh "${1#*@}" docker restart "${1%@*}"`, "sh", placeholder},
			Assumption: "It logs in to each container's host with ssh, and needs a user there who may use Docker.",
		}
	case haveOwnHosts(servers):
		return Example{
			Nodes:      nodesOf(servers, func(one server) string { return one.host }),
			Command:    Command{"ssh", placeholder, "systemctl", "restart", "emqx"},
			Assumption: "It logs in to each host with ssh, and needs a user there who may restart the service emqx.",
		}
	}
	// If two nodes share a host, `systemctl restart emqx` might stop the one that still has its clients.
	return Example{
		Nodes:   nodesOf(servers, func(one server) string { return strings.NewReplacer("[", "", "]", "").Replace(one.address) }),
		Command: Command{"./restart-node", placeholder},
		Assumption: "The nodes do not each have their own host, so first write a script restart-node that restarts the node at the given address.\n" +
			"If some of these addresses are ports of one node, give their endpoints the same key node instead, and reload.",
	}
}

// serversOf returns each node once, in the order of the status.
func serversOf(s admin.Status) (servers []server) {
	for _, u := range brokerUpstreams(s) {
		for _, e := range u.Endpoints {
			name := cmp.Or(e.Node, e.Address) // An endpoint without a node is its own node.
			isListed := slices.ContainsFunc(servers, func(other server) bool { return other.name == name })
			if e.Absent == "" && !isListed {
				servers = append(servers, server{name: name, address: e.Address, host: hostOf(e, s), container: e.Container})
			}
		}
	}
	return servers
}

// brokerUpstreams returns the upstreams with the delivery check, because only their nodes can be restarted. If there are none, it returns
// the MQTT upstreams. The example then stops before it drains a node, and says how to add the check.
func brokerUpstreams(s admin.Status) []admin.Upstream {
	if checked := slicesx.Filter(s.Upstreams, func(u admin.Upstream) bool { return u.Delivery != nil }); len(checked) > 0 {
		return checked
	}
	return slicesx.Filter(s.Upstreams, func(u admin.Upstream) bool { return u.Protocol == "mqtt" })
}

// hostOf returns the host on which an endpoint runs. A container on a bridge network has an address of its own, so its host is the gossip
// member that has announced it. The node of a container is called CONTAINER@MEMBER.
func hostOf(e admin.Endpoint, s admin.Status) string {
	for _, m := range s.Members {
		if e.Container != "" && e.Node == e.Container+"@"+m.Host && m.Alive {
			return m.Addr.Addr().String()
		}
	}
	host, _, _ := net.SplitHostPort(e.Address)
	return host
}

func haveOwnHosts(servers []server) bool {
	taken := make(map[string]bool)
	for _, one := range servers {
		if !validValue.MatchString(one.host) || taken[one.host] {
			return false
		}
		taken[one.host] = true
	}
	return true
}

// nodesOf gives each server its value. If [Parse] would reject that value, as it does an IPv6 address with a zone, {} becomes the node's name.
func nodesOf(servers []server, valueOf func(server) string) (nodes []Node) {
	for _, one := range servers {
		value := valueOf(one)
		if !validValue.MatchString(value) {
			value = one.name
		}
		nodes = append(nodes, Node{Name: one.name, Value: value})
	}
	return nodes
}

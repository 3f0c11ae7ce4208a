package nodenames

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
)

// role says what is behind an upstream or a port. A port in several upstreams has the highest of their roles.
type role int

const (
	hookServer   role = iota // It is never part of a node, and neither is any other gRPC server.
	otherService             // It is part of a node only if the operator says so.
	likelyBroker             // Its listener, ports or name suggest a broker, but nothing confirms that, as with TLS passthrough.
	broker                   // It is in [Evidence].Brokers, or in one of the operator's groups of ports.
)

// topology describes the operator's site. It indexes the static endpoints by host and port, so that the ports can be grouped into nodes.
// Different spellings of a host, such as its name and its IP address, share one entry.
type topology struct {
	upstreams []*upstream // Those of brokers come first.
	hosts     []*host
	ports     []*port

	hostByName       map[string]*host   // By each name and IP address.
	portsSuggestedBy map[string][]*port // The ports that each lower-case name could refer to. It rules out misleading node names.
	taken            map[string]bool    // The node names in use.
}

type upstream struct {
	name   string
	config *configs.Upstream
	role   role
	ports  []*port // One for each endpoint.
}

type host struct {
	index        int
	ports        []*port
	mayBeSeveral bool // Its name has several IPv4 or several IPv6 addresses, so it may be several machines.
}

type port struct {
	host             *host
	number           int
	address          string // The first spelling.
	role             role
	inBrokerUpstream bool     // One of its upstreams is in [Evidence].Brokers. Unlike role, it is not raised by joinGroups.
	servers          []string // The names of its endpoints, which an import takes from HAProxy's servers.
	node             *node
}

func newTopology(c *configs.Config, e Evidence) *topology {
	t := &topology{hostByName: map[string]*host{}, portsSuggestedBy: map[string][]*port{}, taken: map[string]bool{}}
	roles := guessRoles(c)
	for _, name := range e.Brokers {
		roles[name] = broker
	}
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		t.upstreams = append(t.upstreams, &upstream{name: name, config: c.Upstreams[name], role: roles[name]})
	}
	// The highest role comes first, because a port takes the role of its first upstream.
	slices.SortStableFunc(t.upstreams, func(a, b *upstream) int { return cmp.Compare(b.role, a.role) })
	for _, u := range t.upstreams {
		for _, endpoint := range u.config.Endpoints {
			u.ports = append(u.ports, t.addEndpoint(endpoint, u.role, e))
		}
	}
	return t
}

// guessRoles returns what the listeners suggest about each upstream. One that only gRPC uses keeps the zero value, hookServer.
func guessRoles(c *configs.Config) map[string]role {
	roles := make(map[string]role)
	for _, l := range c.Listeners {
		for name, protocol := range l.Protocols() {
			u := c.Upstreams[name]
			if u == nil || protocol == "grpc" {
				continue
			}
			stream := convert.Stream{Front: convert.Ports(l.Bind), Names: []string{name}, HTTP: protocol == "http"}
			for _, endpoint := range u.Endpoints {
				_, number := split(endpoint.Address)
				stream.Behind = append(stream.Behind, number)
			}
			roles[name] = max(roles[name], otherService)
			if protocol == "mqtt" || protocol == "mqtt_ws" || stream.LikelyBroker() {
				roles[name] = likelyBroker
			}
		}
	}
	return roles
}

func (t *topology) addEndpoint(endpoint configs.Endpoint, r role, e Evidence) *port {
	hostName, number := split(endpoint.Address)
	h := t.addHost(hostName, e.IPs[hostName])
	p := t.find(endpoint.Address)
	if p == nil {
		p = &port{host: h, number: number, address: endpoint.Address, role: r, inBrokerUpstream: r == broker}
		p.node = &node{ports: []*port{p}}
		h.ports, t.ports = append(h.ports, p), append(t.ports, p)
	}
	p.node.configuredName = cmp.Or(p.node.configuredName, endpoint.Node)
	if !h.mayBeSeveral {
		p.node.reportedName = cmp.Or(p.node.reportedName, e.Reported[endpoint.Address])
	}
	if endpoint.Name != "" {
		p.servers = append(p.servers, endpoint.Name)
	}
	t.taken[endpoint.Node] = true
	shortNode, _, _ := strings.Cut(cmp.Or(endpoint.Node, p.node.reportedName), "@") // Commands accept emqx1 for emqx1@host.
	for _, name := range append(starter.HostNames(endpoint.Address), endpoint.Name, shortNode) {
		name = strings.ToLower(name)
		t.portsSuggestedBy[name] = append(t.portsSuggestedBy[name], p)
	}
	return p
}

// addHost returns the existing host that has this name or one of its IP addresses, or else adds a host.
func (t *topology) addHost(name string, ips []netip.Addr) *host {
	v4 := len(slices.DeleteFunc(slices.Clone(ips), netip.Addr.Is6))
	mayBeSeveral := v4 > 1 || len(ips)-v4 > 1
	canonicalName := convert.SameHost(name)
	spellings := []string{canonicalName}
	if !mayBeSeveral {
		for _, ip := range ips {
			spellings = append(spellings, ip.String())
		}
	}
	var h *host
	if i := slices.IndexFunc(spellings, func(spelling string) bool { return t.hostByName[spelling] != nil }); i >= 0 {
		h = t.hostByName[spellings[i]]
	} else {
		h = &host{index: len(t.hosts), mayBeSeveral: mayBeSeveral}
		t.hosts = append(t.hosts, h)
	}
	for _, spelling := range spellings {
		t.hostByName[spelling] = cmp.Or(t.hostByName[spelling], h)
	}
	return h
}

// find returns nil for an address that no endpoint has.
func (t *topology) find(address string) *port {
	name, number := split(address)
	if h := t.hostByName[convert.SameHost(name)]; h != nil {
		for _, p := range h.ports {
			if p.number == number {
				return p
			}
		}
	}
	return nil
}

// nodes returns the nodes that have a port with at least this role on the host, in the order of the --node-ports groups.
func (h *host) nodes(minimum role) (nodes []*node) {
	for _, p := range h.ports {
		if p.role >= minimum && !slices.Contains(nodes, p.node) {
			nodes = append(nodes, p.node)
		}
	}
	slices.SortStableFunc(nodes, func(a, b *node) int { return a.group - b.group })
	return nodes
}

func split(address string) (host string, port int) {
	host, text, _ := net.SplitHostPort(address)
	port, _ = strconv.Atoi(text)
	return host, port
}

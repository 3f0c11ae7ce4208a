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
	likelyBroker             // It has not responded as a broker, as when TLS is passed through.
	broker
)

// site has the listed endpoints of a configuration, with one value for each host and port however they are spelled.
type site struct {
	upstreams []*upstream // Those of brokers come first.
	hosts     []*host
	ports     []*port

	hostByName map[string]*host   // By each name and IP address.
	suggested  map[string][]*port // The ports of which an operator may think on reading a name, which is in lower case.
	taken      map[string]bool    // The names of nodes.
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
	mayBeSeveral bool // It is a name with several addresses of one family.
}

type port struct {
	host    *host
	number  int
	address string // The first spelling.
	role    role
	asked   bool     // It is in one of the upstreams in [Evidence].
	servers []string // The names of its endpoints, which an import takes from HAProxy's servers.
	node    *node
}

func newSite(c *configs.Config, e Evidence) *site {
	s := &site{hostByName: map[string]*host{}, suggested: map[string][]*port{}, taken: map[string]bool{}}
	roles := guessRoles(c)
	for _, name := range e.Brokers {
		roles[name] = broker
	}
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		s.upstreams = append(s.upstreams, &upstream{name: name, config: c.Upstreams[name], role: roles[name]})
	}
	slices.SortStableFunc(s.upstreams, func(a, b *upstream) int { return cmp.Compare(b.role, a.role) })
	for _, u := range s.upstreams {
		for _, endpoint := range u.config.Endpoints {
			u.ports = append(u.ports, s.addEndpoint(endpoint, u.role, e))
		}
	}
	return s
}

// guessRoles returns what the listeners suggest about each upstream.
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

func (s *site) addEndpoint(endpoint configs.Endpoint, r role, e Evidence) *port {
	hostName, number := split(endpoint.Address)
	h := s.addHost(hostName, e.IPs[hostName])
	p := s.find(endpoint.Address)
	if p == nil {
		p = &port{host: h, number: number, address: endpoint.Address, role: r, asked: r == broker}
		p.node = &node{ports: []*port{p}}
		h.ports, s.ports = append(h.ports, p), append(s.ports, p)
	}
	p.node.written = cmp.Or(p.node.written, endpoint.Node)
	if !h.mayBeSeveral {
		p.node.reported = cmp.Or(p.node.reported, e.Reported[endpoint.Address])
	}
	if endpoint.Name != "" {
		p.servers = append(p.servers, endpoint.Name)
	}
	s.taken[endpoint.Node] = true
	shortNode, _, _ := strings.Cut(cmp.Or(endpoint.Node, p.node.reported), "@") // Commands accept it for the whole name.
	for _, name := range append(starter.HostNames(endpoint.Address), endpoint.Name, shortNode) {
		name = strings.ToLower(name)
		s.suggested[name] = append(s.suggested[name], p)
	}
	return p
}

func (s *site) addHost(name string, ips []netip.Addr) *host {
	v4 := len(slices.DeleteFunc(slices.Clone(ips), netip.Addr.Is6))
	h := &host{index: len(s.hosts), mayBeSeveral: v4 > 1 || len(ips)-v4 > 1}
	spellings := []string{convert.SameHost(name)}
	if !h.mayBeSeveral {
		for _, ip := range ips {
			spellings = append(spellings, ip.String())
		}
	}
	if i := slices.IndexFunc(spellings, func(spelling string) bool { return s.hostByName[spelling] != nil }); i >= 0 {
		h = s.hostByName[spellings[i]]
	} else {
		s.hosts = append(s.hosts, h)
	}
	for _, spelling := range spellings {
		s.hostByName[spelling] = cmp.Or(s.hostByName[spelling], h)
	}
	return h
}

// find returns nil for an address that no endpoint has.
func (s *site) find(address string) *port {
	name, number := split(address)
	if h := s.hostByName[convert.SameHost(name)]; h != nil {
		for _, p := range h.ports {
			if p.number == number {
				return p
			}
		}
	}
	return nil
}

// nodes returns the nodes that have a port with at least this role on the host, in the order of the operator's groups.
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

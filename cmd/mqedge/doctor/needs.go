package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/mqedge/mqedge/configs"
)

// needs is what a configuration requires from its host. It is empty without a configuration. In all these types, a limit of 0 means
// unlimited, and key is a path in the configuration, such as "admin.bind".
type needs struct {
	binds          []bind
	upstreams      []upstream
	announced      []endpoint // The endpoints in gossip.announce.
	maxConnections int
}

// bind is an address to listen on.
type bind struct {
	key, address string
	host         netip.Addr // It is invalid for a host name, and 0.0.0.0 or :: for all addresses.
	port         int        // 0 lets the kernel choose.
	listener     string     // It is "" for the admin address and gossip.
	freebind     bool
}

type upstream struct {
	name           string
	config         *configs.Upstream
	endpoints      []endpoint
	protocols      []string // The protocols of the listeners that use it.
	maxConnections int
	rate           int // The limit on new connections per second.
}

type endpoint struct {
	key, address, host string
	node               string // If it is "", the endpoint is its own node.
	port               int
	maxConnections     int
	backup             bool
}

func newNeeds(c *configs.Config) needs {
	var n needs
	if c == nil {
		return n
	}
	for _, name := range slices.Sorted(maps.Keys(c.Listeners)) {
		l := c.Listeners[name]
		for i, address := range l.Bind {
			key := "listeners." + name + ".bind"
			if len(l.Bind) > 1 {
				key = fmt.Sprintf("%s[%d]", key, i)
			}
			b := newBind(key, address)
			b.listener, b.freebind = name, l.Freebind
			n.binds = append(n.binds, b)
		}
	}
	if c.Admin.Bind != "" {
		n.binds = append(n.binds, newBind("admin.bind", c.Admin.Bind))
	}
	if c.Gossip != nil {
		n.binds = append(n.binds, newBind("gossip.bind", c.Gossip.Bind))
		for i, a := range c.Gossip.Announce {
			n.announced = append(n.announced, newAnnounced(fmt.Sprintf("gossip.announce[%d].address", i), a.Address))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		n.upstreams = append(n.upstreams, newUpstream(c, name))
	}
	listenersTotal, anyListenerUnlimited := 0, false
	for _, l := range c.Listeners {
		listenersTotal += l.MaxConnections
		anyListenerUnlimited = anyListenerUnlimited || l.MaxConnections == 0
	}
	if anyListenerUnlimited {
		listenersTotal = 0
	}
	anyUpstreamUnlimited := false
	for _, u := range n.upstreams {
		if hasListener := len(u.protocols) > 0; hasListener {
			n.maxConnections += u.maxConnections
			anyUpstreamUnlimited = anyUpstreamUnlimited || u.maxConnections == 0
		}
	}
	if anyUpstreamUnlimited {
		n.maxConnections = 0
	}
	// The upstreams' total counts a listener once for each upstream that it routes to, so cap it at the listeners' total.
	n.maxConnections = minLimit(n.maxConnections, listenersTotal)
	return n
}

func newBind(key, address string) bind {
	b := bind{key: key, address: address}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return b
	}
	b.port, _ = strconv.Atoi(port) // An invalid port becomes 0, which conflicts with nothing.
	switch host {
	case "":
		b.host = netip.IPv6Unspecified() // An empty host means dual-stack.
	case "localhost":
		b.host = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	default:
		if addr, err := netip.ParseAddr(host); err == nil {
			b.host = addr.Unmap()
		}
	}
	return b
}

func newUpstream(c *configs.Config, name string) upstream {
	u := upstream{name: name, config: c.Upstreams[name]}
	unlimited, rateUnlimited := false, false
	for _, l := range c.Listeners {
		protocol := l.Protocols()[name]
		if protocol == "" {
			continue
		}
		if !slices.Contains(u.protocols, protocol) {
			u.protocols = append(u.protocols, protocol)
		}
		u.maxConnections += l.MaxConnections
		u.rate += l.ConnectRate.PerSecond
		unlimited = unlimited || l.MaxConnections == 0
		rateUnlimited = rateUnlimited || l.ConnectRate.PerSecond == 0
	}
	if unlimited {
		u.maxConnections = 0
	}
	u.maxConnections = minLimit(u.maxConnections, maxOfEndpoints(u.config))
	if rateUnlimited {
		u.rate = 0
	}
	for i, e := range u.config.Endpoints {
		host, port, err := net.SplitHostPort(e.Address)
		if err != nil {
			continue
		}
		number, _ := strconv.Atoi(port)
		u.endpoints = append(u.endpoints, endpoint{
			key: fmt.Sprintf("upstreams.%s.endpoints[%d].address", name, i), address: e.Address,
			host: host, node: e.Node, port: number, maxConnections: e.MaxConnections, backup: e.Backup,
		})
	}
	return u
}

// newAnnounced returns an announced endpoint. An address such as ":1883" means this host.
func newAnnounced(key, address string) endpoint {
	host, port, _ := net.SplitHostPort(address) // Package configs has validated it.
	host = cmp.Or(host, "localhost")
	number, _ := strconv.Atoi(port)
	return endpoint{key: key, address: address, host: host, port: number}
}

// maxOfEndpoints returns how many connections the endpoints accept by their own limits; 0 if one of them has no limit.
func maxOfEndpoints(u *configs.Upstream) int {
	n := 0
	for _, e := range u.Endpoints {
		if e.MaxConnections == 0 {
			return 0
		}
		n += e.MaxConnections
	}
	return n
}

// minLimit returns the lower of two limits. 0 means no limit.
func minLimit(a, b int) int {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// conflictsWith reports whether a socket uses the address.
func (b bind) conflictsWith(s Socket) bool {
	if b.port == 0 || int(s.Local.Port()) != b.port {
		return false
	}
	return !b.host.IsValid() || bindsConflict(b.host, s.Local.Addr())
}

func (n needs) localEndpoints(h *Host) []endpoint {
	var out []endpoint
	for _, u := range n.upstreams {
		out = append(out, u.endpoints...)
	}
	out = append(out, n.announced...)
	return slices.DeleteFunc(out, func(e endpoint) bool { return !e.isLocal(h) })
}

// addresses returns the known IP addresses of an endpoint.
func (e endpoint) addresses(h *Host) []netip.Addr {
	if addr, err := netip.ParseAddr(e.host); err == nil {
		return []netip.Addr{addr.Unmap()}
	}
	if e.host == "localhost" {
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}
	}
	return h.Resolved[e.host]
}

// isLocal reports whether the endpoint is on this host.
func (e endpoint) isLocal(h *Host) bool { return slices.ContainsFunc(e.addresses(h), h.hasAddress) }

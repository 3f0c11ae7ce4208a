package gossip

import (
	"fmt"
	"net/netip"
	"slices"
)

// OptionError is a setting with which a node cannot start.
type OptionError struct {
	Key     string // The configuration key to correct, such as gossip.advertise.
	Message string // What is wrong, and the remedy.
}

func (e *OptionError) Error() string { return e.Key + ": " + e.Message }

// CheckAddress returns why [Node.Listen] would refuse the node's own address on every host, or nil. It opens no socket and resolves no
// name, so it does not judge a host name in Advertise. Nor does it report a malformed Bind or Advertise, which [New] refuses.
func (o Options) CheckAddress() *OptionError {
	if o.Advertise != "" {
		// Bind does not matter then. A member behind NAT binds an address that the other members never see.
		host, _, _ := splitAdvertise(o.Advertise)
		ip, err := netip.ParseAddr(host)
		if err != nil {
			return nil
		}
		return o.checkAdvertised(ip.Unmap())
	}
	bind, err := parseBind(o.Bind)
	if err != nil {
		return nil
	}
	if !bind.Addr().IsUnspecified() {
		return o.checkAdvertised(bind.Addr())
	}
	// The host's routes choose the address, and for 0.0.0.0 they choose only among IPv4 addresses.
	allowsIPv4 := len(o.Allow) == 0 || slices.ContainsFunc(o.Allow, func(p netip.Prefix) bool { return p.Addr().Is4() })
	if bind.Addr().Is4() && !allowsIPv4 {
		return &OptionError{"gossip.bind", fmt.Sprintf("%s is only for IPv4, but gossip.allow (%s) has no IPv4 network; "+
			"set gossip.bind to [::]:%d, or add this host's network to gossip.allow", bind, allowList(o.Allow), bind.Port())}
	}
	return nil
}

// CheckAnnouncement returns an error if a node with these options cannot make the announcement.
func (o Options) CheckAnnouncement(a Announcement) error {
	if err := a.check(); err != nil {
		return err
	}
	// An empty host stands for this node's own address, which is unknown before Listen. A multicast address is its placeholder here, and so
	// is exempt from the check below.
	resolved, err := a.resolve(netip.IPv6LinkLocalAllNodes())
	if err != nil {
		return err
	}
	const sameHost = true
	if !resolved.addr.Addr().IsMulticast() && allowList(o.Allow).endpointRefusal(resolved.addr, sameHost) != "" {
		return fmt.Errorf("address %q: other members would refuse it (gossip.allow: %s); "+
			"announce another address, or add its network to gossip.allow", a.Addr, allowList(o.Allow))
	}
	return nil
}

// checkAdvertised returns why the node cannot tell the other members to contact it at ip, or nil.
func (o Options) checkAdvertised(ip netip.Addr) *OptionError {
	const remedy = "set gossip.advertise to the IP address at which other members reach this host"
	key := "gossip.advertise"
	if o.Advertise == "" {
		key = "gossip.bind"
	}
	allow := allowList(o.Allow)
	couldBeAllowed := !ip.IsUnspecified() && !ip.IsMulticast() && ip.Zone() == ""
	switch {
	case couldBeAllowed && !allow.contains(ip):
		return &OptionError{key, fmt.Sprintf("gossip.allow (%s) does not include this host's own address %s; add it, or %s", allow, ip, remedy)}
	case allow.memberRefusal(ip) != "":
		return &OptionError{key, fmt.Sprintf("%s is not usable by other members; %s", ip, remedy)}
	}
	return nil
}

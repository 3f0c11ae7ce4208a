package dial

import (
	"errors"
	"net"
	"net/netip"
	"syscall"

	"github.com/mqedge/mqedge/internal/localhost"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
)

// errNoRemoteSource wraps EADDRNOTAVAIL, so that it does not count against the endpoint.
var errNoRemoteSource = withRemedy(syscall.EADDRNOTAVAIL, "a remote client must not reach the broker as 127.0.0.1, and this host has no "+
	"other IPv4 address: add 127.0.0.2 to the loopback interface, or set the upstream's send_proxy")

// Origin says for whom a connection is made. The kernel connects to every IPv4 loopback endpoint from 127.0.0.1, which a broker may trust.
// So a remote MQTT client connects from 127.0.0.2 instead, unless a PROXY header names it or the operator has set source addresses.
//
// An endpoint at ::1 is left alone. IPv6 has no second loopback address, and EMQX's default ACL does not trust ::1.
type Origin byte

const (
	// Local is mqedge itself, as in a health check, or a client on this host.
	Local Origin = iota
	// RemoteMQTT is a remote client that is known to speak MQTT.
	RemoteMQTT
	// RemoteOpaque is a remote client whose protocol mqedge cannot see, as with TLS passthrough. It counts as RemoteMQTT if the endpoint
	// has a broker's port. Other services keep seeing 127.0.0.1, because many admit nothing else by default, as PostgreSQL does.
	RemoteOpaque
)

// For returns the dialler for the connections of an origin.
func (d *Dialer) For(o Origin) Dialer {
	dialer := *d
	dialer.origin = o
	return dialer
}

// avoidsLocalhost reports whether the endpoint at this address must not see the connection come from 127.0.0.1.
func (d *Dialer) avoidsLocalhost(to netip.AddrPort) bool {
	isRemoteMQTT := d.origin == RemoteMQTT || d.origin == RemoteOpaque && mqtt.IsBrokerPort(to.Port())
	overLoopback := to.Addr().Is4() && to.Addr().IsLoopback() || to.Addr().IsUnspecified()
	return isRemoteMQTT && d.Proxy == 0 && overLoopback
}

// connectAsRemote connects to a loopback endpoint from 127.0.0.2. If the host lacks that address, as macOS does, another of its addresses
// serves instead. The kernel chooses the port when it connects, so each endpoint has the whole range of ports, as with 127.0.0.1.
func connectAsRemote(dial dialFunc, to netip.AddrPort, o relay.DialOptions) (Conn, error) {
	switch to.Addr() {
	case netip.IPv4Unspecified(): // Linux would connect to the source address, at which the endpoint may not listen.
		to = netip.AddrPortFrom(localhost.Addr(), to.Port())
	case netip.IPv6Unspecified(): // Package net would fall back to 127.0.0.1.
		to = netip.AddrPortFrom(netip.IPv6Loopback(), to.Port())
	}
	if to.Addr().Is4() {
		o.Source = localhost.ForRemote()
	}
	tcp, err := dial(to, o)
	if o.Source.IsValid() && lacksSource(err) {
		if o.Source = otherHostAddress(); !o.Source.IsValid() {
			return Conn{}, noRoute(errNoRemoteSource)
		}
		tcp, err = dial(to, o)
	}
	if err != nil {
		return Conn{}, explain(err, to)
	}
	return Conn{Conn: tcp, tcp: tcp}, nil
}

// lacksSource reports whether a connection to a loopback endpoint has failed because the host does not have its source address. With
// net.ipv4.ip_nonlocal_bind, bind succeeds, and connect finds no route.
func lacksSource(err error) bool {
	return isBindError(err) && errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.ENETUNREACH)
}

// otherHostAddress returns an IPv4 address of this host other than 127.0.0.1, or the zero value. The result is not cached, because hosts
// that need it are mostly laptops, whose addresses change.
func otherHostAddress() netip.Addr {
	all, _ := net.InterfaceAddrs() // After an error there are none.
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is4() && p.Addr() != localhost.Addr() {
			return p.Addr()
		}
	}
	return netip.Addr{}
}

package access

import (
	"net/netip"

	"github.com/mqedge/mqedge/internal/localhost"
)

// A client is local if everything that mqedge knows about it points to this host, and remote otherwise. A broker may trust 127.0.0.1, so
// it must not see that address for a remote client: not in a PROXY header or X-Forwarded-For, which this package writes, and not as the
// source of the connection, which package dial chooses. Access rules, limits and logs keep using the client's real address.

// IsLocal reports whether an address belongs to a client on this host. The address 127.0.0.2 does not, because another mqedge on this host
// passes on its remote clients from there.
func IsLocal(a netip.Addr) bool { return a.IsLoopback() && a.Unmap() != localhost.ForRemote() }

// AddrForEndpoint returns the address by which endpoints know a client: its real address, unless that is 127.0.0.1 for a remote client.
func AddrForEndpoint(client netip.AddrPort, remote bool) netip.AddrPort {
	if remote && client.Addr() == localhost.Addr() {
		return netip.AddrPortFrom(localhost.ForRemote(), client.Port())
	}
	return client
}

// Remote reports whether the client is remote. It is false for gRPC calls and ordinary HTTP requests, which cannot carry MQTT.
func (c *Client) Remote() bool { return c.remote }

// AddrForEndpoint is [AddrForEndpoint] for this client.
func (c *Client) AddrForEndpoint() netip.AddrPort { return AddrForEndpoint(c.Addr(), c.remote) }

// isRemote works out the result of [Client.Remote].
func (c *Client) isRemote(r *Request) bool {
	switch {
	case r.CannotCarryMQTT:
		return false
	case c.peer.remoteSocket, !IsLocal(c.peer.Addr().Addr()):
		return true
	case r.Forwarded == nil || !r.Forwarded.ShowProxy():
		return false
	case !c.viaBalancer: // A tunnel on this host passes the request on, and its word about the client does not count.
		return true
	}
	// A trusted proxy on this host must name a local client. Chain skips the local hops, because they may be further tunnels.
	chain, err := r.Forwarded.Chain(IsLocal)
	return err != nil || !IsLocal(chain.Client().Addr()) || !IsLocal(c.Addr().Addr())
}

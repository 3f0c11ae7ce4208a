package access

import (
	"cmp"
	"net/netip"

	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/proxyheader"
)

// Client is who a client is, and what an endpoint may be told about it. Only a [Policy] makes one.
type Client struct {
	peer      Peer
	forwarder bool
	chain     forwarded.Chain
}

// Addr returns the client's address: according to a trusted load balancer, or else that of the peer.
func (c *Client) Addr() netip.AddrPort { return cmp.Or(c.Named(), c.peer.Addr()) }

// Forwarded reports whether the request came from a load balancer that is trusted to name its clients.
func (c *Client) Forwarded() bool { return c.forwarder }

// Named returns the address that such a load balancer has named, or the zero value.
func (c *Client) Named() netip.AddrPort { return c.chain.Client() }

// CommonName returns the identity in the client's verified certificate, which is its common name by default, or "".
func (c *Client) CommonName() string { return c.peer.header.TLS.CommonName }

// ServerName returns the name that was asked for in TLS, wherever that ends, or "".
func (c *Client) ServerName() string { return cmp.Or(c.peer.header.TLS.ServerName, c.peer.serverName) }

// Secure reports whether the peer uses TLS.
func (c *Client) Secure() bool { return c.peer.header.TLS.Version != "" }

// Scheme returns https if the peer uses TLS, and otherwise http.
func (c *Client) Scheme() string {
	if c.Secure() {
		return "https"
	}
	return "http"
}

// AppendProxyHeader appends a PROXY header about the client for an endpoint, in version 1 or 2.
func (c *Client) AppendProxyHeader(dst []byte, version byte) []byte {
	h := c.ProxyHeader()
	return h.Append(dst, version)
}

// ProxyHeader returns what a PROXY header says about the client.
func (c *Client) ProxyHeader() proxyheader.Header {
	p := c.peer
	p.Detach()
	p.header.Source = c.Addr()
	return p.header
}

// ForwardedFor returns X-Forwarded-For for an endpoint: the client, and then the trusted load balancers that its request has passed.
func (c *Client) ForwardedFor() string {
	var b []byte
	for _, node := range c.chain {
		b = append(node.Addr().AppendTo(b), ", "...)
	}
	return string(c.peer.Addr().Addr().WithZone("").AppendTo(b))
}

// Passes reports whether an endpoint may get a header field of the request as it came.
func (c *Client) Passes(field string) bool { return forwarded.Passes(field, c.forwarder) }

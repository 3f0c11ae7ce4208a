package proxy

import (
	"net/netip"

	"github.com/mqedge/mqedge/proxy/route"
)

// reported is what trusted load balancers say about the client, in addition to its address in a PROXY header. It does
// not change.
type reported struct {
	client     netip.AddrPort // according to X-Forwarded-For or Forwarded; zero without them
	commonName string         // of the client's verified certificate; "" if it has none, whatever the peer's is
	serverName string         // that the client asked for, in the TLS connection to the first of them
}

func (c *conn) report(r *reported) {
	x := c.ensureExtra()
	c.mu.Lock() // Connections may read it
	x.reported = r
	c.mu.Unlock()
}

// from returns the address of the client: according to its request, its PROXY header, or that of the peer.
func (c *conn) from() netip.AddrPort {
	x := c.readExtra()
	switch {
	case x.reported != nil && x.reported.client.IsValid():
		return x.reported.client
	case x.client.IsValid():
		return x.client
	}
	return c.peer()
}

// commonName returns the common name of the client's verified certificate.
func (c *conn) commonName() string {
	if r := c.readExtra().reported; r != nil {
		return r.commonName
	}
	if t := c.tls(); t != nil {
		return t.clientCN
	}
	return ""
}

// serverName returns the name that the client asked for in TLS, wherever that ends.
func (c *conn) serverName() string {
	if r := c.readExtra().reported; r != nil {
		return r.serverName
	}
	if t := c.tls(); t != nil {
		return t.serverName
	}
	return ""
}

// request is what routes have compared of the HTTP request with which a connection began.
type request struct{ host, path string }

// client returns what routes know of a client that is served.
func (c *conn) client() route.Client {
	client := route.Client{
		Protocol: string(c.protocol().name), Source: c.from().Addr(), ServerName: c.serverName(), CommonName: c.commonName(),
		ClientID: c.connect.chosenID(), Username: c.connect.unpack().Username,
	}
	if r := c.readExtra().request; r != nil {
		client.Host, client.Path = r.host, r.path
	}
	return client
}

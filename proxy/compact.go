package proxy

import (
	"math"
	"net/netip"
	"sync"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ports"
)

// What a connection keeps while it lives is compact, because there may be a million of them. Most need nothing of
// extra.

// extra is what only connections with TLS and a few others need.
type extra struct {
	client   netip.AddrPort // the client according to the PROXY header; zero without one
	reported *reported      // nil for most
	zone     *string        // of the peer's address; nil for most
	tls      tlsInfo
	chains   *certs.Chains        // nil unless the listener had a CRL when the client presented its certificate
	request  *request             // nil unless a route depends on it
	source   ports.Use            // the source port, if the upstream has source addresses
	failed   *[]accesslog.Attempt // nil for most; see failedAttempts
}

// failedAttempts returns the attempts before the endpoint that served.
func (x *extra) failedAttempts() []accesslog.Attempt {
	if x.failed == nil {
		return nil
	}
	return *x.failed
}

func (x *extra) addFailed(attempts ...accesslog.Attempt) {
	all := append(x.failedAttempts(), attempts...)
	x.failed = &all
}

// noExtra is returned for connections without extra. It is never written to.
var noExtra = new(extra)

// tlsExtras hold the extra of connections that have nothing in it but TLS. Most clients of a listener use the same
// server name, version and cipher suite, so they share one, which saves 200 bytes for each.
type tlsExtras struct {
	mu sync.Mutex
	by map[tlsInfo]*extra
}

// maxTLSExtras limits the map, because clients choose the server names. Connections keep what they have when it is
// emptied.
const maxTLSExtras = 256

// of returns the extra to share for t. It must not be written to.
func (e *tlsExtras) of(t tlsInfo) *extra {
	e.mu.Lock()
	defer e.mu.Unlock()
	x := e.by[t]
	if x == nil {
		if e.by == nil || len(e.by) >= maxTLSExtras {
			e.by = make(map[tlsInfo]*extra)
		}
		x = &extra{tls: t}
		e.by[t] = x
	}
	return x
}

// readExtra returns c's extra for reading; it is zero if there is none.
func (c *conn) readExtra() *extra {
	if c.extra == nil {
		return noExtra
	}
	return c.extra
}

// ensureExtra returns c's extra for writing. Other goroutines may read it once the connection is relayed, and client
// and reported, which c.mu guards, at any time.
func (c *conn) ensureExtra() *extra {
	if c.extra == nil || c.sharesExtra {
		e := new(extra)
		*e = *c.readExtra()
		c.mu.Lock()
		c.extra, c.sharesExtra = e, false
		c.mu.Unlock()
	}
	return c.extra
}

// setTLS stores what is known of the client's handshake.
func (c *conn) setTLS(t tlsInfo) {
	if c.tlsVersion == withoutTLS { // else a load balancer has named that of the client
		c.setTLSVersion(tlsVersionOf(t.version))
	}
	if c.extra != nil || t.clientCN != "" {
		c.ensureExtra().tls = t
		return
	}
	x := c.listener.tlsExtras.of(t)
	c.mu.Lock()
	c.extra, c.sharesExtra = x, true
	c.mu.Unlock()
}

// tls returns nil without TLS.
func (c *conn) tls() *tlsInfo {
	if t := &c.readExtra().tls; t.version != 0 {
		return t
	}
	return nil
}

// peer returns the peer of the TCP connection.
func (c *conn) peer() netip.AddrPort {
	addr := netip.AddrFrom16(c.peerIP).Unmap()
	if zone := c.readExtra().zone; zone != nil {
		addr = addr.WithZone(*zone)
	}
	return netip.AddrPortFrom(addr, c.peerPort)
}

func (c *conn) setPeer(ap netip.AddrPort) {
	c.peerIP, c.peerPort = ap.Addr().As16(), ap.Port()
	if zone := ap.Addr().Zone(); zone != "" {
		c.ensureExtra().zone = &zone
	}
}

// packedConnect is the content of a CONNECT packet.
type packedConnect struct {
	names      string // client id and user name, 65,535 bytes each at most
	idSize     uint16
	keepAlive  uint16
	level      byte // 0 without CONNECT
	cleanStart bool
	assigned   bool // the endpoint chose the client id in its CONNACK
	persistent bool // the session outlives the connection, as the client asked for or the CONNACK says
}

// chosenID returns the client id if the client chose it, and otherwise "".
func (g *packedConnect) chosenID() string {
	if g.assigned {
		return ""
	}
	return g.names[:g.idSize]
}

// assign stores the client id that an endpoint chose for a client without one.
func (g *packedConnect) assign(clientID string) {
	if g.idSize == 0 && clientID != "" {
		g.names, g.idSize, g.assigned = clientID+g.names, uint16(len(clientID)), true
	}
}

func packConnect(c mqtt.Connect) packedConnect {
	return packedConnect{
		names: c.ClientID + c.Username, idSize: uint16(len(c.ClientID)),
		keepAlive: c.KeepAlive, level: c.Level, cleanStart: c.CleanStart, persistent: c.Persistent(),
	}
}

func (g *packedConnect) unpack() mqtt.Connect {
	return mqtt.Connect{
		ClientID: g.names[:g.idSize], Username: g.names[g.idSize:],
		KeepAlive: g.keepAlive, Level: g.level, CleanStart: g.cleanStart,
	}
}

// micros is a duration of up to an hour, in microseconds.
type micros uint32

func microsOf(d time.Duration) micros { return micros(min(d/time.Microsecond, math.MaxUint32)) }

func (m micros) duration() time.Duration { return time.Duration(m) * time.Microsecond }

// places are the limits that a connection counts towards.
type places byte

const (
	placed     places = 1 << iota // in listener.places
	placedByIP                    // in listener.perIP
	counted                       // in listener.census, which is no limit
)

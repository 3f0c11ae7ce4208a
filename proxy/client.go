package proxy

import (
	"cmp"
	"math"
	"net/netip"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/route"
	"github.com/mqedge/mqedge/proxy/served"
)

// client is what is known about a client. It is compact, because there may be a million. It is a value without a lock: the setup changes
// its own copy, and publishes that.
type client struct {
	connect       packedConnect
	extra         *extra // Never nil. Copies and other clients share it, so it is replaced instead of changed.
	peerIP        [16]byte
	peerPort      uint16
	keepAlive     uint16 // seconds, as agreed with the endpoint; 0 for none
	connackCode   int16  // sent to the client; -1 for none
	protocolIndex byte   // index into protocols
	tlsVersion    tlsVersion
}

// extra is what only clients with TLS and a few others need.
type extra struct {
	proxied  netip.AddrPort // the client according to the PROXY header; zero without one
	reported *reported      // nil for most
	zone     *string        // of the peer's address; nil for most
	tls      tlsInfo
	chains   *certs.Chains      // nil without a client certificate, and for some connections of older versions
	request  *request           // nil unless a route depends on it
	details  *accesslog.Details // nil unless the format of the access log needs them
}

// noExtra is shared by all clients that need nothing of it.
var noExtra = new(extra)

// reported is what trusted load balancers say about the client, in addition to its address in a PROXY header.
type reported struct {
	client     netip.AddrPort // according to X-Forwarded-For or Forwarded; zero without them
	commonName string         // of the client's verified certificate; "" if it has none, whatever the peer's is
	serverName string         // that the client asked for, in the TLS connection to the first of them
}

// request is what routes have compared of the HTTP request with which a connection began.
type request struct{ host, path string }

func newClient(peer netip.AddrPort) client {
	c := client{extra: noExtra, peerIP: peer.Addr().As16(), peerPort: peer.Port(), connackCode: -1}
	if zone := peer.Addr().Zone(); zone != "" {
		c.edit().zone = new(zone)
	}
	return c
}

// edit replaces extra with a copy, and returns that for changing.
func (c *client) edit() *extra {
	c.extra = new(*c.extra)
	return c.extra
}

// setExtra replaces extra. It allocates only if x cannot be shared.
func (c *client) setExtra(x extra, shared *tlsExtras) {
	if c.tlsVersion == withoutTLS { // else a load balancer has named that of the client
		c.tlsVersion = tlsVersionOf(x.tls.version)
	}
	switch {
	case x == extra{}:
		c.extra = noExtra
	case x == extra{tls: x.tls} && x.tls.clientCN == "":
		c.extra = shared.of(x.tls)
	default:
		c.extra = new(x)
	}
}

// setTLS stores what is known of the client's handshake. chains may be nil.
func (c *client) setTLS(t tlsInfo, chains *certs.Chains, shared *tlsExtras) {
	x := *c.extra
	x.tls, x.chains = t, chains
	c.setExtra(x, shared)
}

// applyConnack stores what an endpoint's response changes of the values in CONNECT.
func (c *client) applyConnack(r *reach.Response) {
	g := &c.connect
	if c.keepAlive = g.keepAlive; !r.Complete {
		return
	}
	c.connackCode = int16(r.ReasonCode)
	if id := r.AssignedClientID; g.idSize == 0 && id != "" {
		g.names, g.idSize, g.flags = id+g.names, uint16(len(id)), g.flags|assignedID
	}
	if r.HasSessionExpiry { // MQTT 5.0 section 3.2.2.3.2
		g.expiry = packExpiry(r.SessionExpiry)
	}
	if r.HasServerKeepAlive { // MQTT-3.2.2-21
		c.keepAlive = r.ServerKeepAlive
	}
}

func (c *client) protocol() *protocol { return &protocols[c.protocolIndex] }

// tls returns nil without TLS.
func (c *client) tls() *tlsInfo {
	if t := &c.extra.tls; t.version != 0 {
		return t
	}
	return nil
}

// cipher returns the cipher suite of the client's own TLS connection, or 0 if that does not end here.
func (c *client) cipher() uint16 {
	if c.extra.reported != nil { // It is the cipher of a load balancer.
		return 0
	}
	return c.extra.tls.cipher
}

// peer returns the peer of the TCP connection.
func (c *client) peer() netip.AddrPort {
	addr := netip.AddrFrom16(c.peerIP).Unmap()
	if zone := c.extra.zone; zone != nil {
		addr = addr.WithZone(*zone)
	}
	return netip.AddrPortFrom(addr, c.peerPort)
}

// from returns the address of the client: according to its request, its PROXY header, or that of the peer.
func (c *client) from() netip.AddrPort {
	switch x := c.extra; {
	case x.reported != nil && x.reported.client.IsValid():
		return x.reported.client
	case x.proxied.IsValid():
		return x.proxied
	}
	return c.peer()
}

// commonName returns the common name of the client's verified certificate.
func (c *client) commonName() string {
	if r := c.extra.reported; r != nil {
		return r.commonName
	}
	return c.extra.tls.clientCN
}

// serverName returns the name that the client asked for in TLS, wherever that ends.
func (c *client) serverName() string {
	if r := c.extra.reported; r != nil {
		return r.serverName
	}
	if t := c.tls(); t != nil {
		return t.serverName
	}
	return ""
}

// isPersistent reports whether the client can return to its MQTT session.
func (c *client) isPersistent() bool { return c.connect.expiry > 0 && c.connect.chosenID() != "" }

// resumes reports whether the client asks for its MQTT session when it connects.
func (c *client) resumes() bool { return c.isPersistent() && c.connect.flags&cleanStart == 0 }

// sessionIn returns what a response, which has been applied, says about the client's session.
func (c *client) sessionIn(r *reach.Response) served.Session {
	switch {
	case c.connackCode != 0, !c.resumes(), c.connect.level == mqtt.Level31: // MQTT 3.1 has no Session Present.
		return served.Untold
	case r.SessionPresent:
		return served.Resumed
	}
	return served.Missing
}

// key identifies a client that chose its own id; it is 0 for others.
func (c *client) key() balancer.Key { return balancer.KeyOf(c.connect.chosenID()) }

// identity returns the Key of [served.Info].
func (c *client) identity() uint64 {
	if key := c.key(); key != 0 {
		return uint64(key)
	}
	return uint64(balancer.KeyOfAddr(c.from().Addr()))
}

// hashKey returns the key by which the pool keeps clients together; see [Route].HashKey.
func (c *client) hashKey(by string) balancer.Key {
	var key string
	switch by {
	case "":
		return 0
	case "client_id":
		key = c.connect.chosenID()
	case "username":
		key = c.connect.unpack().Username
	case "sni":
		key = c.serverName()
	case "source_net":
		return balancer.KeyOfNetwork(c.from().Addr())
	}
	if key == "" {
		key = c.from().Addr().String()
	}
	return balancer.KeyOf(key)
}

// forRoutes returns what routes know of the client.
func (c *client) forRoutes() route.Client {
	client := route.Client{
		Protocol: string(c.protocol().name), Source: c.from().Addr(), ServerName: c.serverName(), CommonName: c.commonName(),
		ClientID: c.connect.chosenID(), Username: c.connect.unpack().Username,
	}
	if r := c.extra.request; r != nil {
		client.Host, client.Path = r.host, r.path
	}
	return client
}

// refusedEntry describes the client, which was not served. Attempts are the endpoints that were tried for it.
func (c *client) refusedEntry(listener, why string, x refused.Explanation, attempts ...accesslog.Attempt) refused.Entry {
	e := refused.Entry{
		Time: time.Now(), Listener: listener, Protocol: string(c.protocol().name), Address: c.from().Addr().WithZone(""),
		CommonName: c.commonName(), ServerName: c.serverName(), TLSVersion: c.tlsVersion.String(), TLSCipher: cipherName(c.cipher()),
		Reason: why, Error: x.What, Remedy: x.Remedy,
	}
	if e.Protocol == string(Auto) {
		e.Protocol = ""
	}
	if n := len(attempts); n > 0 {
		last := attempts[n-1]
		e.Endpoint, e.EndpointName, e.Node = last.Addr, last.Name, last.Node
	}
	connect := c.connect.unpack()
	e.ClientID, e.Username, e.MQTTVersion = c.connect.chosenID(), connect.Username, connect.Version()
	return e
}

// packedConnect is the content of a CONNECT packet.
type packedConnect struct {
	names     string // client id and user name, 65,535 bytes each at most
	idSize    uint16
	keepAlive uint16
	expiry    uint16 // seconds for which the session outlives the connection, as the client asked for or the CONNACK says
	level     byte   // 0 without CONNECT
	flags     byte
}

// The flags of a packedConnect.
const (
	cleanStart = 1 << iota
	assignedID // the endpoint chose the client id in its CONNACK
)

// noExpiry stands for an expiry that is unknown, or longer than the 18 hours that fit, which nobody waits for.
const noExpiry = math.MaxUint16

func packExpiry(seconds uint32) uint16 { return uint16(min(seconds, noExpiry)) }

func (g *packedConnect) assigned() bool { return g.flags&assignedID != 0 }

// expiresAfter returns the Expiry of [served.Info].
func (g *packedConnect) expiresAfter() time.Duration {
	if g.expiry == noExpiry {
		return 0
	}
	return time.Duration(g.expiry) * time.Second
}

// chosenID returns the client id if the client chose it, and otherwise "".
func (g *packedConnect) chosenID() string {
	if g.assigned() {
		return ""
	}
	return g.names[:g.idSize]
}

func packConnect(c mqtt.Connect) packedConnect {
	g := packedConnect{names: c.ClientID + c.Username, idSize: uint16(len(c.ClientID)), keepAlive: c.KeepAlive, level: c.Level}
	if c.CleanStart {
		g.flags = cleanStart
	}
	if c.Persistent() {
		g.expiry = cmp.Or(packExpiry(c.SessionExpiry), noExpiry)
	}
	return g
}

func (g *packedConnect) unpack() mqtt.Connect {
	return mqtt.Connect{
		ClientID: g.names[:g.idSize], Username: g.names[g.idSize:],
		KeepAlive: g.keepAlive, Level: g.level, CleanStart: g.flags&cleanStart != 0,
	}
}

// tlsExtras hold the extra of connections that have nothing in it but TLS. Most clients of a listener use the same
// server name, version and cipher suite, so they share one, which saves 200 bytes for each.
type tlsExtras struct {
	mu sync.Mutex
	by map[tlsInfo]*extra
}

// maxTLSExtras limits the map, because clients choose the server names. Connections keep what they have when it is
// emptied.
const maxTLSExtras = 256

// of returns the extra to share for t.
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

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

// client holds the addresses, TLS details and CONNECT fields of one client. It is compact, because there may be a million. It has no lock:
// while the client connects, the [setup] changes a private copy, and then copies that to the [conn].
type client struct {
	connect       packedConnect
	extra         *clientExtra // Never nil. It may be shared with other clients, so change it only through editExtra or setExtra.
	peerIP        [16]byte
	peerPort      uint16
	keepAlive     uint16 // in seconds, from CONNECT or the endpoint's Server Keep Alive; 0 for none
	connackCode   int16  // the code in the CONNACK that the client got, or noConnack
	protocolIndex byte   // index into protocols
	tlsVersion    tlsVersion
}

const noConnack = -1

func (c *client) connackAccepted() bool { return c.connackCode == 0 }
func (c *client) connackRefused() bool  { return c.connackCode > 0 }

// clientExtra has the optional fields of a [client]. Most clients without TLS need none of them.
type clientExtra struct {
	proxyHeaderAddr netip.AddrPort  // zero without a PROXY header
	reported        *reportedClient // nil unless a load balancer, or the ClientHello in TLS passthrough, describes the client
	zone            *string         // the IPv6 zone of the peer's address, or nil
	tls             tlsInfo
	chains          *certs.Chains      // nil without a client certificate, or if they are unknown; see [certs.Chains]
	request         *routedRequest     // nil unless a route depends on it
	details         *accesslog.Details // nil unless the format of the access log needs them
}

// noExtra is the shared empty value.
var noExtra = new(clientExtra)

// reportedClient is what trusted load balancers say about the client, in addition to its address in a PROXY header.
type reportedClient struct {
	client     netip.AddrPort // according to X-Forwarded-For or Forwarded; zero without them
	commonName string         // from the client's verified certificate, or ""; never from the load balancer's own
	serverName string         // the SNI that the client has sent to the first load balancer
}

// routedRequest has the host and path that routes have matched in the HTTP request with which a connection began.
type routedRequest struct{ host, path string }

func newClient(peer netip.AddrPort) client {
	c := client{extra: noExtra, peerIP: peer.Addr().As16(), peerPort: peer.Port(), connackCode: noConnack}
	if zone := peer.Addr().Zone(); zone != "" {
		c.editExtra().zone = new(zone)
	}
	return c
}

// editExtra replaces c.extra with a private copy (copy on write), which the caller may change.
func (c *client) editExtra() *clientExtra {
	c.extra = new(*c.extra)
	return c.extra
}

// setExtra replaces c.extra, and allocates only if x cannot be shared. It also sets c.tlsVersion from x, unless a version is already set,
// for example from a PROXY header.
func (c *client) setExtra(x clientExtra, shared *tlsExtras) {
	if c.tlsVersion == withoutTLS {
		c.tlsVersion = tlsVersionOf(x.tls.version)
	}
	switch {
	case x == clientExtra{}:
		c.extra = noExtra
	case x == clientExtra{tls: x.tls} && x.tls.clientCN == "":
		c.extra = shared.intern(x.tls)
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

// applyConnack stores the code of an endpoint's CONNACK, and any client id, session expiry and keepalive that it overrides.
func (c *client) applyConnack(r *reach.Response) {
	packed := &c.connect
	c.keepAlive = packed.keepAlive
	if !r.Complete { // No whole CONNACK has arrived.
		return
	}
	c.connackCode = int16(r.ReasonCode)
	if id := r.AssignedClientID; packed.idSize == 0 && id != "" {
		packed.names, packed.idSize, packed.flags = id+packed.names, uint16(len(id)), packed.flags|assignedID
	}
	if r.HasSessionExpiry { // MQTT 5.0 section 3.2.2.3.2
		packed.expiry = packExpiry(r.SessionExpiry)
	}
	if r.HasServerKeepAlive { // MQTT-3.2.2-21
		c.keepAlive = r.ServerKeepAlive
	}
}

func (c *client) protocol() *protocolProperties { return &protocols[c.protocolIndex] }

// tls returns nil without TLS.
func (c *client) tls() *tlsInfo {
	if t := &c.extra.tls; t.version != 0 {
		return t
	}
	return nil
}

func (c *client) alpn() string { return c.extra.tls.alpn }

// cipher returns the cipher suite of the client's own TLS connection, or 0 unless mqedge terminates that connection.
func (c *client) cipher() uint16 {
	if c.extra.reported != nil { // extra.tls then describes the load balancer's connection, if any.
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

// realAddr returns the client's address: from X-Forwarded-For or Forwarded, else from the PROXY header, else the TCP peer's.
func (c *client) realAddr() netip.AddrPort {
	switch x := c.extra; {
	case x.reported != nil && x.reported.client.IsValid():
		return x.reported.client
	case x.proxyHeaderAddr.IsValid():
		return x.proxyHeaderAddr
	}
	return c.peer()
}

// remote reports whether the client is not on this host. It is false before the access decision.
func (c *client) remote() bool { return c.connect.flags&isRemote != 0 }

func (c *client) setRemote(remote bool) {
	c.connect.flags &^= isRemote
	if remote {
		c.connect.flags |= isRemote
	}
}

func (c *client) commonName() string {
	if r := c.extra.reported; r != nil {
		return r.commonName
	}
	return c.extra.tls.clientCN
}

// serverName returns the client's SNI, whoever terminates TLS.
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

// resumes reports whether the client asks to resume its MQTT session when it connects.
func (c *client) resumes() bool { return c.isPersistent() && c.connect.flags&cleanStart == 0 }

const sessionUnknown = served.Untold

// sessionStatus returns whether the endpoint has resumed the client's session. applyConnack must have been called with r.
func (c *client) sessionStatus(r *reach.Response) served.Session {
	switch {
	case !c.connackAccepted(), !c.resumes(), c.connect.level == mqtt.Level31: // MQTT 3.1 has no Session Present.
		return sessionUnknown
	case r.SessionPresent:
		return served.Resumed
	}
	return served.Missing
}

// idHash returns a hash of the client id, or 0 unless the client chose its id.
func (c *client) idHash() balancer.Key { return balancer.KeyOf(c.connect.chosenID()) }

// reconnectKey returns a hash that recognises the client when it reconnects; see [served.Info].Key.
func (c *client) reconnectKey() uint64 {
	if key := c.idHash(); key != 0 {
		return uint64(key)
	}
	return uint64(balancer.KeyOfAddr(c.realAddr().Addr()))
}

// hashKey returns the key for hash balancing. hashOn is [Route].HashKey. If the client lacks that value, its IP address is used.
func (c *client) hashKey(hashOn string) balancer.Key {
	var key string
	switch hashOn {
	case "":
		return 0
	case "client_id":
		key = c.connect.chosenID()
	case "username":
		key = c.connect.unpack().Username
	case "sni":
		key = c.serverName()
	case "source_net":
		return balancer.KeyOfNetwork(c.realAddr().Addr())
	}
	if key == "" {
		key = c.realAddr().Addr().String()
	}
	return balancer.KeyOf(key)
}

// forRoutes returns the values that routes can match on.
func (c *client) forRoutes() route.Client {
	client := route.Client{
		Protocol: string(c.protocol().name), Source: c.realAddr().Addr(), ServerName: c.serverName(), CommonName: c.commonName(),
		ClientID: c.connect.chosenID(), Username: c.connect.unpack().Username,
	}
	if r := c.extra.request; r != nil {
		client.Host, client.Path = r.host, r.path
	}
	return client
}

// refusedEntry describes a client that was not served, for [Listener.Refused]. attempts are the endpoints that were tried for it.
func (c *client) refusedEntry(listener, why string, x refused.Explanation, attempts ...accesslog.Attempt) refused.Entry {
	e := refused.Entry{
		Time: time.Now(), Listener: listener, Protocol: string(c.protocol().name), Address: c.realAddr().Addr().WithZone(""),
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

// packedConnect is a compact form of the CONNECT fields that a connection keeps.
type packedConnect struct {
	names     string // the client id, directly followed by the user name
	idSize    uint16 // the length of the client id in names
	keepAlive uint16
	expiry    uint16 // the session expiry in seconds, from CONNECT or CONNACK
	level     byte   // the MQTT protocol level; 0 without CONNECT
	flags     byte
}

// The flags of a packedConnect.
const (
	cleanStart = 1 << iota
	assignedID // the endpoint chose the client id in its CONNACK
	isRemote   // see [access.Client.Remote]; it is kept here because a field would enlarge the client
)

// longOrUnknownExpiry replaces a session expiry that is unknown, or above the 18 hours that fit into 16 bits. Nothing waits that long for a
// session to expire.
const longOrUnknownExpiry = math.MaxUint16

func packExpiry(seconds uint32) uint16 { return uint16(min(seconds, longOrUnknownExpiry)) }

func (packed *packedConnect) assigned() bool { return packed.flags&assignedID != 0 }

// expiresAfter returns how long the session outlives the connection. It also returns 0 if that is not known.
func (packed *packedConnect) expiresAfter() time.Duration {
	if packed.expiry == longOrUnknownExpiry {
		return 0
	}
	return time.Duration(packed.expiry) * time.Second
}

// chosenID returns the client id, or "" if the endpoint has assigned it.
func (packed *packedConnect) chosenID() string {
	if packed.assigned() {
		return ""
	}
	return packed.names[:packed.idSize]
}

func packConnect(c mqtt.Connect) packedConnect {
	packed := packedConnect{names: c.ClientID + c.Username, idSize: uint16(len(c.ClientID)), keepAlive: c.KeepAlive, level: c.Level}
	if c.CleanStart {
		packed.flags = cleanStart
	}
	if c.Persistent() {
		packed.expiry = cmp.Or(packExpiry(c.SessionExpiry), longOrUnknownExpiry) // MQTT 3 has no session expiry field.
	}
	return packed
}

func (packed *packedConnect) unpack() mqtt.Connect {
	return mqtt.Connect{
		ClientID: packed.names[:packed.idSize], Username: packed.names[packed.idSize:],
		KeepAlive: packed.keepAlive, Level: packed.level, CleanStart: packed.flags&cleanStart != 0,
	}
}

// tlsExtras interns the [clientExtra] values that have nothing but TLS data. Most clients of a listener use the same server name, version
// and cipher suite. Sharing one value saves 200 bytes per connection.
type tlsExtras struct {
	mu     sync.Mutex
	byInfo map[tlsInfo]*clientExtra
}

// maxTLSExtras limits the map, because clients choose the server names. A full map is cleared.
const maxTLSExtras = 256

func (e *tlsExtras) intern(info tlsInfo) *clientExtra {
	e.mu.Lock()
	defer e.mu.Unlock()
	x := e.byInfo[info]
	if x == nil {
		if e.byInfo == nil || len(e.byInfo) >= maxTLSExtras {
			e.byInfo = make(map[tlsInfo]*clientExtra)
		}
		x = &clientExtra{tls: info}
		e.byInfo[info] = x
	}
	return x
}

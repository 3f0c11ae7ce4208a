package proxy

import (
	"cmp"
	"encoding/json"
	"iter"
	"net/netip"
	"time"
	"unicode/utf8"

	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/served"
)

// Connection describes an open connection, for the admin API.
type Connection struct {
	ID         uint64         `json:"id"`
	Listener   string         `json:"listener"`
	Protocol   string         `json:"protocol"` // "" until a listener with protocol auto has detected it
	Client     netip.AddrPort `json:"client"`   // the real client, from a PROXY header where one was trusted
	Peer       netip.AddrPort `json:"peer"`     // the remote address of the TCP connection
	Since      time.Time      `json:"since"`
	Upstream   string         `json:"upstream"` // "" before there is an endpoint
	Endpoint   string         `json:"endpoint"`
	Name       string         `json:"endpoint_name,omitempty"`
	Node       string         `json:"endpoint_node,omitempty"`
	TLSVersion string         `json:"tls_version"` // the client's own, not a load balancer's; such as 1.2 or "unknown"; "" without TLS
	TLSCipher  string         `json:"tls_cipher"`  // "" if a load balancer terminates TLS
	ServerName string         `json:"server_name"`
	CommonName string         `json:"common_name"`  // from the verified client certificate; tls.identity can select another field
	ClientID   string         `json:"client_id"`    // MQTT
	Username   string         `json:"username"`     // MQTT
	Version    string         `json:"mqtt_version"` // MQTT
	KeepAlive  uint16         `json:"keepalive"`    // MQTT, seconds
	BytesIn    uint64         `json:"bytes_in"`
	BytesOut   uint64         `json:"bytes_out"`
	CanMove    bool           `json:"can_move"`      // whether a live move to another endpoint is possible
	Obstacle   string         `json:"move_obstacle"` // what prevents a live move; "" if nothing does

	Edge string `json:"edge,omitempty"` // The mqedge instance. Only a search on all instances sets it.
}

// connectionJSON is the JSON form of a [Connection]. A client id can be any bytes, but JSON strings are UTF-8. For an id that is not valid
// UTF-8, client_id is an approximation, and client_id_base64 has the exact bytes.
type connectionJSON struct {
	plainConnection
	ClientIDBase64 []byte `json:"client_id_base64,omitempty"`
}

// plainConnection lacks the JSON methods of Connection, which would otherwise call themselves.
type plainConnection Connection

// MarshalJSON implements json.Marshaler.
func (c Connection) MarshalJSON() ([]byte, error) {
	out := connectionJSON{plainConnection: plainConnection(c)}
	if !utf8.ValidString(c.ClientID) {
		out.ClientIDBase64 = []byte(c.ClientID)
	}
	return json.Marshal(out)
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *Connection) UnmarshalJSON(b []byte) error {
	var in connectionJSON
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	*c = Connection(in.plainConnection)
	if in.ClientIDBase64 != nil {
		c.ClientID = string(in.ClientIDBase64)
	}
	return nil
}

// Traits returns the values that filters match on.
func (c *Connection) Traits() *group.Client {
	return &group.Client{
		ClientID: c.ClientID, Username: c.Username, MQTTVersion: c.Version, Address: c.Client.Addr().Unmap().WithZone(""),
		Identity: c.CommonName, TLSVersion: cmp.Or(c.TLSVersion, group.NoTLS), TLSCipher: c.TLSCipher,
		Listener: c.Listener, Protocol: c.Protocol, Upstream: c.Upstream, Endpoint: c.Endpoint, EndpointName: c.Name, Node: c.Node,
	}
}

// Connections returns how many open connections match f, and up to limit of them. A small limit is cheap, however many connections there
// are.
func (l *Listener) Connections(f group.Filter, limit int) (total int, conns iter.Seq[Connection]) {
	var found []*conn
	all := f == group.Filter{}
	for c := range l.conns.each {
		if all && len(found) >= limit {
			break
		}
		if all || c.matches(&f) {
			if total++; len(found) < limit {
				found = append(found, c)
			}
		}
	}
	if all {
		total = max(total, l.conns.len())
	}
	return total, func(yield func(Connection) bool) {
		for _, c := range found {
			if !yield(c.snapshot()) {
				return
			}
		}
	}
}

// Clients yields the traits of each open connection. A value is valid only until the loop body ends, which runs without a lock.
func (l *Listener) Clients() iter.Seq[*group.Client] {
	return func(yield func(*group.Client) bool) {
		var traits group.Client
		l.conns.each(func(c *conn) bool {
			traits = c.adminListTraits()
			return yield(&traits)
		})
	}
}

func (c *conn) matches(f *group.Filter) bool {
	traits := c.adminListTraits()
	return f.Matches(&traits)
}

// adminListTraits returns the values that filters match on, as [Connection] shows them. For an HTTP or gRPC connection from a load
// balancer, the address is the load balancer's.
func (c *conn) adminListTraits() group.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.adminListTraitsLocked()
}

// adminListTraitsLocked does not allocate, because it is called for a million connections at a time.
func (c *conn) adminListTraitsLocked() group.Client {
	lease, dedicated := c.protocolState().latestLease()
	p, connect := c.client.protocol(), c.client.connect.unpack()
	mayCarryMQTT := dedicated || !p.isHTTP && !p.isGRPC // An upgraded HTTP connection has a dedicated endpoint, and may carry anything.
	t := group.Client{
		ClientID: connect.ClientID, Username: connect.Username, MQTTVersion: connect.Version(),
		Unidentified: connect.Level == 0 && mayCarryMQTT,
		Address:      c.client.realAddr().Addr().WithZone(""), TLSVersion: tlsVersions[c.client.tlsVersion],
		Listener: c.listener.name, Protocol: string(p.name), Upstream: lease.Upstream(),
		Endpoint: lease.Addr(), EndpointName: lease.Name(), Node: lease.Node(),
	}
	if c.phase >= phaseServed {
		t.Identity, t.TLSCipher = c.client.commonName(), cipherName(c.client.cipher())
	}
	return t
}

func (c *conn) snapshot() Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	lease, _ := c.protocolState().latestLease()
	connect := c.client.connect.unpack()
	d := Connection{
		ID: c.id, Listener: c.listener.name, Peer: c.client.peer(), Client: c.client.realAddr(), Since: c.acceptedAt(),
		Upstream: lease.Upstream(), Endpoint: lease.Addr(), Name: lease.Name(), Node: lease.Node(),
		ClientID: connect.ClientID, Username: connect.Username,
		Version: connect.Version(), KeepAlive: connect.KeepAlive, TLSVersion: c.client.tlsVersion.String(),
	}
	d.Obstacle = c.obstacle()
	liveMovesOff := c.client.protocol().mqtt() && c.phase >= phaseServed && c.liveMoveRoute() == nil
	// A change of websocket.terminate can remove the route, which also sets liveMovesOff. Report the more specific obstacle then.
	if liveMovesOff && d.Obstacle != served.TerminateChanged {
		d.Obstacle = served.NotEnabled
	}
	d.CanMove = d.Obstacle == ""
	if p := c.client.protocol().name; p != Auto {
		d.Protocol = string(p)
	}
	if c.phase >= phaseServed {
		in, out := c.pair.Bytes()
		d.BytesIn, d.BytesOut = uint64(c.setupBytesIn)+in, uint64(c.setupBytesOut)+out
		d.CommonName, d.ServerName = c.client.commonName(), c.client.serverName()
		d.TLSCipher = cipherName(c.client.cipher())
	}
	return d
}

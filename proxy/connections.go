package proxy

import (
	"encoding/json"
	"iter"
	"net/netip"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/mqedge/mqedge/proxy/served"
)

// Connection describes a live connection.
type Connection struct {
	ID         uint64         `json:"id"`
	Listener   string         `json:"listener"`
	Protocol   string         `json:"protocol"` // "" while auto finds out
	Client     netip.AddrPort `json:"client"`   // the real client, from a PROXY header where one was trusted
	Peer       netip.AddrPort `json:"peer"`     // of the TCP connection
	Since      time.Time      `json:"since"`
	Upstream   string         `json:"upstream"` // "" before there is an endpoint
	Endpoint   string         `json:"endpoint"`
	Name       string         `json:"endpoint_name,omitempty"`
	TLSVersion string         `json:"tls_version"` // of the client's own TLS connection, such as 1.2; "" without one
	TLSCipher  string         `json:"tls_cipher"`  // "" if its TLS connection ends at a load balancer
	ServerName string         `json:"server_name"`
	CommonName string         `json:"common_name"`  // of the client's verified certificate, or the field that tls.identity names
	ClientID   string         `json:"client_id"`    // MQTT
	Username   string         `json:"username"`     // MQTT
	Version    string         `json:"mqtt_version"` // MQTT
	KeepAlive  uint16         `json:"keepalive"`    // MQTT, seconds
	BytesIn    uint64         `json:"bytes_in"`
	BytesOut   uint64         `json:"bytes_out"`
	CanMove    bool           `json:"can_move"`      // to another endpoint, without reconnecting
	Obstacle   string         `json:"move_obstacle"` // why it cannot; "" if it can
}

// connectionJSON is a [Connection] without its methods. A client id is any bytes, and JSON is UTF-8: for one that is not,
// client_id is an approximation and client_id_base64 has the bytes.
type connectionJSON struct {
	plainConnection
	ClientIDBase64 []byte `json:"client_id_base64,omitempty"`
}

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

// Filter selects connections. Empty fields match all.
type Filter struct {
	ClientID       string       // MQTT
	ClientIDPrefix string       // what the client id begins with
	Username       string       // MQTT
	Network        netip.Prefix // contains the address of Connection.Client
	Unidentified   bool         // only those that may be MQTT clients whose CONNECT was not read
	Identity       string       // as in Connection.CommonName
	Upstream       string
	Endpoint       string // its address, its name, or its host
	Protocol       string
	TLSVersion     string // such as 1.2; "none" and "unknown" also select
	TLSCipher      string // a part of its name, such as CBC
	Version        string // of MQTT
}

// Connections returns the number of live connections that match, and up to limit of them. A small limit is cheap,
// however many connections there are.
func (l *Listener) Connections(f Filter, limit int) (total int, some iter.Seq[Connection]) {
	var found []*conn
	all := f == Filter{}
	for c := range l.conns.each {
		if all && len(found) >= limit {
			break
		}
		if all || c.matches(f) {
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

func (c *conn) matches(f Filter) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	lease, own := c.traffic().lease()
	p, connect, isServed := c.client.protocol(), c.client.connect.unpack(), c.phase >= phaseServed
	return (f.ClientID == "" || f.ClientID == connect.ClientID) && strings.HasPrefix(connect.ClientID, f.ClientIDPrefix) &&
		(f.Username == "" || f.Username == connect.Username) &&
		(!f.Network.IsValid() || f.Network.Contains(c.client.from().Addr().WithZone(""))) &&
		(!f.Unidentified || connect.Level == 0 && (own || !p.requests && !p.calls)) &&
		(f.Identity == "" || isServed && f.Identity == c.client.commonName()) &&
		(f.Upstream == "" || f.Upstream == lease.Upstream()) &&
		(f.Endpoint == "" || lease.Is(f.Endpoint)) &&
		(f.Protocol == "" || f.Protocol == string(p.name)) &&
		(f.TLSVersion == "" || f.TLSVersion == tlsVersions[c.client.tlsVersion]) &&
		(f.TLSCipher == "" || isServed && strings.Contains(cipherName(c.client.cipher()), f.TLSCipher)) &&
		(f.Version == "" || f.Version == connect.Version())
}

// snapshot describes the connection.
func (c *conn) snapshot() Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	lease, _ := c.traffic().lease()
	connect := c.client.connect.unpack()
	d := Connection{
		ID: c.id, Listener: c.listener.name, Peer: c.client.peer(), Client: c.client.from(), Since: c.since(), Upstream: lease.Upstream(), Endpoint: lease.Addr(), Name: lease.Name(),
		ClientID: connect.ClientID, Username: connect.Username,
		Version: connect.Version(), KeepAlive: connect.KeepAlive, TLSVersion: c.client.tlsVersion.String(),
	}
	if d.Obstacle = c.obstacle(); c.client.protocol().mqtt() && c.phase >= phaseServed && c.liveRoute() == nil {
		d.Obstacle = served.NotEnabled
	}
	d.CanMove = d.Obstacle == ""
	if p := c.client.protocol().name; p != Auto {
		d.Protocol = string(p)
	}
	if c.phase >= phaseServed {
		in, out := c.pair.Bytes()
		d.BytesIn, d.BytesOut = uint64(c.received)+in, uint64(c.answered)+out
		d.CommonName, d.ServerName = c.client.commonName(), c.client.serverName()
		d.TLSCipher = cipherName(c.client.cipher())
	}
	return d
}

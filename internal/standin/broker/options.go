package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"
)

// Version is the version of EMQX that a node imitates. The nodes of a cluster may differ, as they do during a rolling upgrade.
type Version int

const (
	// EMQX58 is the default, which the package comment describes.
	EMQX58 Version = iota
	// EMQX44 publishes no will when a new connection takes over one of its clients, and its CONNACK has no Receive Maximum.
	EMQX44
	// EMQX63 allows no takeover of a session with expiry 0. It ends that session and publishes its will.
	EMQX63
)

// Options configure a node. The zero value listens on a free port on loopback, without PROXY protocol and TLS, and accepts every client.
type Options struct {
	Addr          string // The host:port for MQTT over TCP; "" is 127.0.0.1:0.
	WebSocketAddr string // The host:port for MQTT over WebSocket; "" is none.

	ProxyProtocol bool          // Every connection must begin with a PROXY header.
	ProxyTimeout  time.Duration // The time until the header must be complete; 0 is EMQX's default of 3 s.
	// SocketBackend imitates the default listener of EMQX 6.3.0, which closes at once if the header is missing or has the command LOCAL.
	SocketBackend bool
	TLS           *tls.Config // nil is plain TCP.

	Version         Version
	ServerKeepAlive uint16 // The keepalive that CONNACK sets in MQTT 5; 0 is none.
	MaxPacketSize   uint32 // The limit that CONNACK announces; 0 is EMQX's default of 1 MiB.
	// SessionExpiry is EMQX's mqtt.session_expiry_interval, which applies to persistent sessions before MQTT 5. 0 is its default of 2 h.
	SessionExpiry time.Duration
	// IgnoreLoopDeliver is EMQX's mqtt.ignore_loop_deliver: clients before MQTT 5 do not get their own messages.
	IgnoreLoopDeliver bool

	// Authenticate returns the code for the CONNACK of a client, whose address is that of [Client.Addr]. It may block until ctx ends,
	// and is called concurrently. Without it all clients are accepted.
	Authenticate func(ctx context.Context, connect packets.Packet, client net.Addr) byte

	// Authorize returns the code with which a subscription is refused, or 0. It must not block or call the node. If nil, all are accepted.
	Authorize func(client Client, filter string) byte

	// OnEvent is called from the goroutine of the connection, so concurrently. It must not call Close. It is not called after Close has
	// returned.
	OnEvent func(Event)

	// OnMessage is called like OnEvent with every message that a client of this node has published, after the message was routed. It is
	// not called for wills, or for the messages of [Node.Publish].
	OnMessage func(Message)

	Name   string       // The name in logs; "" is the address.
	Logger *slog.Logger // nil discards the log.
}

func (o Options) withDefaults() Options {
	o.Addr = cmp.Or(o.Addr, "127.0.0.1:0")
	o.ProxyTimeout = cmp.Or(o.ProxyTimeout, 3*time.Second)
	o.MaxPacketSize = cmp.Or(o.MaxPacketSize, 1<<20)
	o.SessionExpiry = cmp.Or(o.SessionExpiry, 2*time.Hour)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Authorize == nil {
		o.Authorize = func(Client, string) byte { return 0 }
	}
	return o
}

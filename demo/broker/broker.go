package broker

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/mochi-mqtt/server/v2"
	"github.com/mochi-mqtt/server/v2/hooks/auth"
)

// Options configure a broker. The zero value listens on a free port on loopback, without PROXY protocol and TLS.
type Options struct {
	Addr          string        // host:port; "" is 127.0.0.1:0
	Name          string        // for logs; "" is the address
	ProxyProtocol bool          // every connection must begin with a PROXY header
	ProxyTimeout  time.Duration // until the header is complete; 0 is EMQX's default of 3 s
	// SocketBackend imitates the default listener of EMQX 6.3.0, which closes at once if the header is missing or has the command LOCAL.
	SocketBackend bool
	TLS           *tls.Config  // nil is plain TCP
	Logger        *slog.Logger // nil discards

	// OnEvent is called from the goroutine of the connection, so concurrently. It must not call Close. It is not
	// called after Close has returned.
	OnEvent func(Event)

	// OnMessage is called with every message that a client has published, after it was delivered here, from the
	// goroutine of the connection. It is not called for wills and messages of Publish, so brokers can forward
	// messages to each other without a loop.
	OnMessage func(Message)
}

// Broker is a running broker. Its methods may be called concurrently.
type Broker struct {
	server   *mqtt.Server
	listener *listener
	close    sync.Once
}

// Start starts a broker. It accepts connections when Start returns. End it with Close.
func Start(opts Options) (*Broker, error) {
	if opts.Addr == "" {
		opts.Addr = "127.0.0.1:0"
	}
	if opts.ProxyTimeout == 0 {
		opts.ProxyTimeout = 3 * time.Second
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	tcp, err := net.Listen("tcp", opts.Addr)
	if err != nil {
		return nil, fmt.Errorf("start broker: %w", err)
	}
	if opts.Name == "" {
		opts.Name = tcp.Addr().String()
	}

	b := &Broker{listener: newListener(opts, tcp)}
	b.server = mqtt.New(&mqtt.Options{
		Logger:       opts.Logger,
		InlineClient: true, // for Publish
		// $SYS is not used, and publishing it stops the world for memory statistics.
		SysTopicResendInterval: int64((365 * 24 * time.Hour).Seconds()),
	})
	if err := b.serve(); err != nil {
		_ = tcp.Close()
		return nil, fmt.Errorf("start broker: %w", err)
	}
	return b, nil
}

func (b *Broker) serve() error {
	if err := b.server.AddHook(new(auth.AllowHook), nil); err != nil {
		return err
	}
	if err := b.server.AddHook(&sessionHook{connected: b.listener.connected}, nil); err != nil {
		return err
	}
	if told := b.listener.opts.OnMessage; told != nil {
		if err := b.server.AddHook(&messageHook{published: told}, nil); err != nil {
			return err
		}
	}
	if err := b.server.AddListener(b.listener); err != nil {
		return err
	}
	return b.server.Serve()
}

// Addr returns the address that the broker listens on.
func (b *Broker) Addr() string { return b.listener.Address() }

// Clients returns the connected clients, by id.
func (b *Broker) Clients() []Client {
	b.listener.mu.Lock()
	defer b.listener.mu.Unlock()
	clients := make([]Client, 0, len(b.listener.sessions))
	for c := range maps.Values(b.listener.sessions) {
		clients = append(clients, c.client)
	}
	slices.SortFunc(clients, func(x, y Client) int { return cmp.Compare(x.ID, y.ID) })
	return clients
}

// Connections returns the number of open connections, including those without a CONNECT yet.
func (b *Broker) Connections() int {
	b.listener.mu.Lock()
	defer b.listener.mu.Unlock()
	return len(b.listener.conns)
}

// Publish delivers a message to the subscribers of this broker, as if one of its clients had published it.
func (b *Broker) Publish(m Message) error {
	return b.server.Publish(m.Topic, m.Payload, m.Retain, m.QoS)
}

// Close kills the broker: it closes the port and all connections at once, without DISCONNECT, wills or close_notify.
// When it returns the address is free. Further calls do nothing.
func (b *Broker) Close() {
	b.close.Do(func() { _ = b.server.Close() })
}

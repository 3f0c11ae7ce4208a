package exchange

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"github.com/mqedge/mqedge/bench/ws"
)

// Kind is a way to connect.
type Kind int

// The kinds. The others than TCP and WebSocket use TLS.
const (
	TCP Kind = iota
	TLS12
	TLS13
	WebSocket
	WebSocketTLS
	Kinds int = iota // their number
)

func (k Kind) String() string {
	return [...]string{"TCP", "TLS 1.2", "TLS 1.3", "WebSocket", "WebSocket over TLS"}[k]
}

// Addrs are the addresses of the listeners.
type Addrs struct {
	TCP, TLS, WebSocket, WebSocketTLS string
}

func (a Addrs) of(k Kind) string {
	return [...]string{a.TCP, a.TLS, a.TLS, a.WebSocket, a.WebSocketTLS}[k]
}

// dialer connects clients of all kinds.
type dialer struct {
	addrs Addrs
	tls   *tls.Config
}

func newDialer(addrs Addrs, ca []byte, serverName string) (*dialer, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return nil, errors.New("exchange: no certificate in the CA")
	}
	return &dialer{addrs: addrs, tls: &tls.Config{RootCAs: roots, ServerName: serverName}}, nil
}

// dial also returns the TCP connection below, whose local address is the client's.
func (d *dialer) dial(ctx context.Context, k Kind) (conn, tcp net.Conn, err error) {
	addr := d.addrs.of(k)
	tcp, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, nil, err
	}
	if conn, err = d.layers(ctx, tcp, k, addr); err != nil {
		_ = tcp.Close()
		return nil, nil, fmt.Errorf("%s: %w", k, err)
	}
	return conn, tcp, nil
}

// layers adds TLS and WebSocket to a TCP connection.
func (d *dialer) layers(ctx context.Context, conn net.Conn, k Kind, addr string) (net.Conn, error) {
	var err error
	if k != TCP && k != WebSocket {
		if conn, err = d.secure(ctx, conn, k); err != nil {
			return nil, err
		}
	}
	if k == WebSocket || k == WebSocketTLS {
		return ws.Open(ctx, conn, addr)
	}
	return conn, nil
}

func (d *dialer) secure(ctx context.Context, tcp net.Conn, k Kind) (net.Conn, error) {
	config := d.tls.Clone()
	config.MinVersion = tls.VersionTLS13
	if k == TLS12 {
		config.MinVersion, config.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	}
	conn := tls.Client(tcp, config)
	return conn, conn.HandshakeContext(ctx)
}

package load

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/bench/mqtt"
	"github.com/mqedge/mqedge/bench/ws"
)

const (
	dialers   = 16 // connections that are opened at the same time
	patience  = 10 * time.Second
	keepalive = 600 // seconds; longer than a measurement, so that idle connections send nothing
	topic     = "b"
)

// Options describe the clients.
type Options struct {
	Addr         string `json:"addr"`
	Conns        int    `json:"conns"`
	CA           []byte `json:"ca"`                      // PEM; empty for plain TCP
	ServerName   string `json:"server_name"`             // in the certificate
	TLS12        bool   `json:"tls12"`                   // instead of TLS 1.3
	MLKEM        bool   `json:"mlkem"`                   // offer X25519MLKEM768 before X25519
	P384         bool   `json:"p384,omitempty"`          // offer only P-384 for the key exchange
	Certificate  []byte `json:"certificate,omitempty"`   // PEM, with its key; empty without mTLS
	HTTP         bool   `json:"http"`                    // send no CONNECT
	WebSocket    bool   `json:"websocket"`               // beneath MQTT; only for Connect and Setups
	FirstPublish int    `json:"first_publish"`           // payload of a QoS 1 PUBLISH after CONNACK; 0 is none
	CleanSession bool   `json:"clean_session,omitempty"` // instead of a persistent one
	Keepalive    uint16 `json:"keepalive,omitempty"`     // in seconds; 0 is longer than any measurement
	Nagle        bool   `json:"nagle,omitempty"`         // Nagle's algorithm is the default of a socket, but Go turns it off.

	loginTime time.Duration // How long a login with TLS 1.3 takes at least.
}

// Outcome has the number of successful clients, and the errors of the others.
type Outcome struct {
	OK     int            `json:"ok"`
	Failed map[string]int `json:"failed,omitempty"` // by error
}

// Clients are connected clients.
type Clients struct {
	conns   []*client
	readers sync.Once
	wg      sync.WaitGroup // the readers
	run     atomic.Pointer[run]
	runs    uint32
	broken  failures // connections that failed while receiving
}

type client struct {
	net.Conn
	tcp     *net.TCPConn // beneath TLS
	in      *bufio.Reader
	packets *mqtt.Reader // from in
	resumed bool         // the TLS session
	mlkem   bool         // the key exchange was X25519MLKEM768
	dead    atomic.Bool
}

// Connect opens all connections and exchanges CONNECT and the first PUBLISH. It omits connections that fail.
func Connect(ctx context.Context, opts Options) (*Clients, Outcome, error) {
	config, err := opts.tls()
	if err != nil {
		return nil, Outcome{}, err
	}
	var (
		all Clients
		mu  sync.Mutex
	)
	outcome := tryEach(opts.Conns, dialers, func(i int) error {
		c, err := opts.open(ctx, config)
		if err == nil && !opts.HTTP {
			err = c.greet(fmt.Sprintf("bench-%05d", i), opts)
		}
		if err != nil {
			return err
		}
		mu.Lock()
		all.conns = append(all.conns, c)
		mu.Unlock()
		return nil
	})
	return &all, outcome, nil
}

// Ping exchanges PINGREQ and PINGRESP on each connection. It cannot be called after Run, because both read from the connections.
func (cs *Clients) Ping() Outcome { return cs.forAll(dialers, (*client).ping) }

// forAll calls do for each client, with this many workers.
func (cs *Clients) forAll(workers int, do func(*client) error) Outcome {
	return tryEach(len(cs.conns), workers, func(i int) error { return do(cs.conns[i]) })
}

// tryEach calls do for 0 to n-1 with this many workers, and counts the successes and failures.
func tryEach(n, workers int, do func(i int) error) Outcome {
	var (
		failed failures
		ok     atomic.Int64
	)
	each(n, workers, func(_, i int) {
		if err := do(i); err != nil {
			failed.add(err)
			return
		}
		ok.Add(1)
	})
	return Outcome{OK: int(ok.Load()), Failed: failed.byError()}
}

// Close closes all connections and waits for their goroutines.
func (cs *Clients) Close() {
	for _, c := range cs.conns {
		c.dead.Store(true)
		_ = c.Close()
	}
	cs.wg.Wait()
}

// tls returns the configuration for full handshakes, or nil for plain TCP.
func (o Options) tls() (*tls.Config, error) {
	if len(o.CA) == 0 {
		return nil, nil
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(o.CA) {
		return nil, errors.New("load: no certificate in the CA")
	}
	config := &tls.Config{
		RootCAs:            roots,
		ServerName:         o.ServerName,
		MinVersion:         tls.VersionTLS13,
		CurvePreferences:   []tls.CurveID{tls.X25519},
		ClientSessionCache: forgetfulCache{},
	}
	if o.MLKEM {
		config.CurvePreferences = []tls.CurveID{tls.X25519MLKEM768, tls.X25519}
	}
	if o.P384 {
		config.CurvePreferences = []tls.CurveID{tls.CurveP384}
	}
	if len(o.Certificate) > 0 {
		own, err := tls.X509KeyPair(o.Certificate, o.Certificate)
		if err != nil {
			return nil, fmt.Errorf("load: client certificate: %w", err)
		}
		config.Certificates = []tls.Certificate{own}
	}
	if o.TLS12 {
		config.MinVersion, config.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
		config.CipherSuites = []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}
		config.CurvePreferences = append(config.CurvePreferences, tls.CurveP256) // that of the certificate (RFC 8422 section 5.1)
	}
	return config, nil
}

// open returns a connection that is ready for CONNECT.
func (o Options) open(ctx context.Context, config *tls.Config) (*client, error) {
	c, err := o.dial(ctx, config)
	if err != nil || !o.WebSocket {
		return c, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if c.Conn, err = ws.Open(ctx, c.Conn, o.Addr); err != nil {
		_ = c.tcp.Close()
		return nil, err
	}
	c.in.Reset(c.Conn)
	return c, nil
}

func (o Options) dial(ctx context.Context, config *tls.Config) (*client, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", o.Addr)
	if err != nil {
		return nil, err
	}
	tcp := conn.(*net.TCPConn)
	if o.Nagle {
		if err := tcp.SetNoDelay(false); err != nil {
			return nil, errors.Join(err, tcp.Close())
		}
	}
	if config == nil {
		return newClient(tcp, tcp), nil
	}
	secure := tls.Client(prolongLogin(tcp, o.loginTime), config)
	err = secure.HandshakeContext(ctx)
	if err == nil {
		err = o.sameCryptography(secure.ConnectionState())
	}
	if err != nil {
		_ = tcp.Close()
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	c := newClient(secure, tcp)
	state := secure.ConnectionState()
	c.resumed, c.mlkem = state.DidResume, state.CurveID == tls.X25519MLKEM768
	return c, nil
}

// sameCryptography refuses a proxy that does other work than its peers. It can choose X25519MLKEM768 only if the client offers it.
func (o Options) sameCryptography(s tls.ConnectionState) error {
	want := tls.TLS_AES_128_GCM_SHA256
	if s.Version == tls.VersionTLS12 {
		want = tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
	}
	group := tls.X25519
	if o.P384 {
		group = tls.CurveP384
	}
	if s.CipherSuite != want || s.CurveID != group && s.CurveID != tls.X25519MLKEM768 {
		return fmt.Errorf("the proxy chose %s with %s, want %s with %s", tls.CipherSuiteName(s.CipherSuite), s.CurveID, tls.CipherSuiteName(want), group)
	}
	return nil
}

func newClient(c net.Conn, tcp *net.TCPConn) *client {
	in := bufio.NewReaderSize(c, 1024)
	return &client{Conn: c, tcp: tcp, in: in, packets: mqtt.NewReader(in)}
}

func (c *client) greet(id string, o Options) error {
	connect := mqtt.AppendPersistentConnect // A clean session cannot move live, so move: live would cost nothing for it.
	if o.CleanSession {
		connect = mqtt.AppendConnect
	}
	err := c.exchange(connect(nil, id, cmp.Or(o.Keepalive, keepalive)), mqtt.Connack)
	if err == nil && o.FirstPublish > 0 {
		err = c.publish(o.FirstPublish)
	}
	if err != nil {
		_ = c.Close()
	}
	return err
}

// publish sends a QoS 1 message, and waits for its PUBACK.
func (c *client) publish(size int) error {
	return c.exchange(mqtt.AppendPublish(nil, topic, 1, 1, make([]byte, size)), mqtt.Puback)
}

func (c *client) ping() error { return c.exchange(mqtt.AppendPingreq(nil), mqtt.Pingresp) }

func (c *client) exchange(packet []byte, answer byte) error {
	_, err := c.roundTrip(packet, answer)
	return err
}

// roundTrip returns the answer. It is valid until the next read.
func (c *client) roundTrip(packet []byte, answer byte) (mqtt.Packet, error) {
	if err := c.SetDeadline(time.Now().Add(patience)); err != nil {
		return mqtt.Packet{}, err
	}
	if _, err := c.Write(packet); err != nil {
		return mqtt.Packet{}, err
	}
	p, err := c.packets.Expect(answer)
	if err != nil {
		return mqtt.Packet{}, err
	}
	return p, c.SetDeadline(time.Time{})
}

// each calls do for 0 to n-1 with this many workers. worker is the number of the worker.
func each(n, workers int, do func(worker, i int)) {
	var (
		next atomic.Int64
		wg   sync.WaitGroup
	)
	for worker := range min(workers, n) {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				do(worker, i)
			}
		})
	}
	wg.Wait()
}

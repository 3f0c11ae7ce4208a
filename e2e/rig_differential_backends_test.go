package e2e

import (
	"bufio"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// Backends listen on these ports of each address in backendIPs. The importers take the ports as evidence of the protocol.
const (
	mqttBackendPort      = 11883
	tcpBackendPort       = 7001
	tlsBackendPort       = 18883
	webBackendPort       = 18083
	webSocketBackendPort = 8083
	grpcBackendPort      = 9001
)

var backendIPs = []string{"127.9.0.1", "127.9.0.2"}

// delivery is what a backend got of a probe.
type delivery struct {
	backend string // the address
	host    string // empty for MQTT
	target  string // the path and query; empty for MQTT
	header  http.Header
}

func (d *delivery) String() string {
	if d == nil {
		return "refused"
	}
	text := d.backend + " " + d.host + d.target
	for name, values := range d.header {
		if strings.HasPrefix(name, "X") || name == "Authorization" {
			text += fmt.Sprintf(" %s=%s", name, values)
		}
	}
	return text
}

// has reports whether a header contains the value.
func (d *delivery) has(name, value string) bool {
	return strings.Contains(strings.Join(d.header.Values(name), ","), value)
}

// lastForwardedFor returns the address that the nearest proxy has put into X-Forwarded-For, or "".
func (d *delivery) lastForwardedFor() string {
	chain := strings.Join(d.header.Values("X-Forwarded-For"), ",")
	return strings.TrimSpace(chain[strings.LastIndexByte(chain, ',')+1:])
}

func (d *delivery) toGRPCServer() bool {
	return strings.HasSuffix(d.backend, fmt.Sprint(":", grpcBackendPort))
}

// backends records the probes that get through a proxy. A backend records a probe before it responds, so the delivery of an admitted
// probe is known as soon as its client has a response.
type backends struct {
	mu        sync.Mutex
	delivered map[string]*delivery // by the id of the probe
}

func startBackends(t testing.TB, h *host, pair keyPair) *backends {
	t.Helper()
	b := &backends{delivered: map[string]*delivery{}}
	cert, err := tls.LoadX509KeyPair(pair.cert, pair.key)
	must.Succeed(t, err)
	for _, ip := range backendIPs {
		listen := func(port int) net.Listener { return h.listen(fmt.Sprintf("%s:%d", ip, port)) }
		go b.serveMQTT(listen(mqttBackendPort))
		go b.serveMQTT(listen(tcpBackendPort))
		go b.serveMQTT(tls.NewListener(listen(tlsBackendPort), &tls.Config{Certificates: []tls.Certificate{cert}}))
		b.serveWeb(t, listen(webBackendPort))
		b.serveWeb(t, listen(webSocketBackendPort))
		b.serveWeb(t, listen(grpcBackendPort))
	}
	return b
}

func (b *backends) serveWeb(t testing.TB, l net.Listener) {
	web := &http.Server{Handler: b, Protocols: new(http.Protocols)}
	web.Protocols.SetHTTP1(true)
	web.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(func() { web.Close() })
	go web.Serve(l)
}

// delivery returns nil if the probe reached no backend.
func (b *backends) delivery(id string) *delivery {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.delivered[id]
}

func (b *backends) record(id string, d *delivery) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.delivered[id] = d
}

var (
	probeID         = regexp.MustCompile(`probe\d+`)
	afterBrokerPath = regexp.MustCompile(`^/broker[^/?]`) // No broker serves a path that continues the last segment of its own.
	acceptedConnack = []byte{packetConnack, 2, 0, 0}
)

func (b *backends) serveMQTT(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			if _, connect, err := readPacket(bufio.NewReader(conn)); err == nil {
				b.record(string(probeID.Find(connect)), &delivery{backend: l.Addr().String()})
				conn.Write(acceptedConnack)
				io.Copy(io.Discard, conn)
			}
		}()
	}
}

// ServeHTTP is the web application, the broker for WebSocket or the gRPC server, depending on the port. Like real ones, the last two
// serve only their own protocol.
func (b *backends) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	local := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	upgrade, call := r.Header.Get("Upgrade") == "websocket", r.Header.Get("Content-Type") == "application/grpc"
	if local.Port == webSocketBackendPort && (!upgrade || afterBrokerPath.MatchString(r.RequestURI)) || local.Port == grpcBackendPort && !call {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	b.record(r.Header.Get("Probe"), &delivery{backend: local.String(), host: r.Host, target: r.RequestURI, header: r.Header})
	switch local.Port {
	case webSocketBackendPort:
		acceptMQTTOverWebSocket(w, r)
	case grpcBackendPort:
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", "0")
	}
}

func acceptMQTTOverWebSocket(w http.ResponseWriter, r *http.Request) {
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	accept := sha1.Sum([]byte(r.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")) // RFC 6455, section 1.3
	fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Protocol: mqtt\r\n"+
		"Sec-WebSocket-Accept: %s\r\n\r\n", base64.StdEncoding.EncodeToString(accept[:]))
	if _, err := buffered.ReadByte(); err == nil {
		conn.Write(append([]byte{finalBinaryFrame, byte(len(acceptedConnack))}, acceptedConnack...))
		io.Copy(io.Discard, buffered)
	}
}

package e2e

import (
	"bufio"
	"encoding/binary"
	"io"
	"log"
	"net"
	"net/http"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/pires/go-proxyproto"
)

// application is the endpoint in the matrix. It performs the actions of clients, and records what mqedge tells it about them.
type application struct {
	net.Listener
	serving sync.WaitGroup

	active  atomic.Int64 // requests in progress
	written atomic.Int64 // bytes to mqedge

	mu    sync.Mutex
	conns []net.Conn // since the start
	seen  []sighting // one for each CONNECT, request or call
}

type sighting struct {
	source string // the IP address in the PROXY header, or else that of mqedge
	header http.Header
}

// serveApplication serves a protocol, with or without PROXY headers, until the end of the test.
func serveApplication(t testing.TB, l net.Listener, p protocol) *application {
	a := &application{Listener: l}
	var accepting sync.WaitGroup
	accepting.Go(func() {
		optional := func(proxyproto.ConnPolicyOptions) (proxyproto.Policy, error) { return proxyproto.USE, nil }
		p.serve(a, &proxyproto.Listener{Listener: a, ConnPolicy: optional, ReadHeaderTimeout: -1})
	})
	t.Cleanup(func() {
		l.Close()
		accepting.Wait()
		a.disconnect()
		finishes(t, "the application", a.serving.Wait)
	})
	return a
}

func (a *application) Accept() (net.Conn, error) {
	c, err := a.Listener.Accept()
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.conns = append(a.conns, c)
	return countingConn{c, &a.written}, nil
}

type countingConn struct {
	net.Conn
	written *atomic.Int64
}

func (c countingConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.written.Add(int64(n))
	return n, err
}

func (a *application) connections() []net.Conn {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.conns)
}

func (a *application) disconnect() {
	for _, c := range a.connections() {
		c.Close()
	}
}

func (a *application) see(source string, header http.Header) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen = append(a.seen, sighting{ipOf(source), header})
}

func (a *application) sightings() []sighting {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.seen)
}

func ipOf(address string) string {
	ip, _, _ := net.SplitHostPort(address)
	return ip
}

func (a *application) serveMQTT(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		a.serving.Go(func() { a.broker(c, nil) })
	}
}

func (a *application) broker(c net.Conn, header http.Header) {
	defer c.Close()
	r := bufio.NewReader(c)
	for {
		kind, body, err := readPacket(r)
		if err != nil {
			return
		}
		switch kind {
		case packetConnect:
			a.see(c.RemoteAddr().String(), header)
			c.Write([]byte{packetConnack, 2, 0, 0})
		case packetPingreq: // Without a response, mqedge's probes would eject the endpoint.
			c.Write([]byte{packetPingresp, 0})
		case packetPublishQ1:
			c.Write([]byte{packetPuback, 2, 0, 1})
			if action(body[2:len(body)-2]) == flood {
				c.Write(append(binary.AppendUvarint([]byte{packetPublish}, 3+floodSize), "\x00\x01t"...))
				c.Write(floodPayload)
			}
		}
	}
}

func (a *application) serveWebSocket(l net.Listener) {
	serveHandler(l, func(w http.ResponseWriter, r *http.Request) {
		upgrader := websocket.Upgrader{Subprotocols: []string{"mqtt"}}
		if ws, err := upgrader.Upgrade(w, r, nil); err == nil {
			a.broker(&webSocketStream{Conn: ws.NetConn(), ws: ws}, r.Header)
		}
	})
}

// serveHTTP answers HTTP requests and gRPC calls alike.
func (a *application) serveHTTP(l net.Listener) {
	serveHandler(l, func(w http.ResponseWriter, r *http.Request) {
		a.active.Add(1)
		defer a.active.Add(-1)
		a.see(r.RemoteAddr, r.Header)
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}
		w.Header().Set("Content-Type", "application/grpc")
		io.WriteString(w, emptyCall)
		http.NewResponseController(w).Flush()
		switch action(path.Base(r.URL.Path)) {
		case hold:
			<-r.Context().Done()
		case flood:
			w.Write(binary.BigEndian.AppendUint32([]byte{0}, floodSize))
			w.Write(floodPayload)
			<-r.Context().Done()
		default:
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
		}
	})
}

func serveHandler(l net.Listener, h http.HandlerFunc) {
	s := &http.Server{Handler: h, Protocols: new(http.Protocols), ErrorLog: log.New(io.Discard, "", 0)}
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetUnencryptedHTTP2(true)
	s.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: 1 << 16}
	s.Serve(l) // until the listener is closed
}

// floodSize is the size of the message in a flood. It exceeds what the kernel buffers for a client with smallBuffers.
const floodSize = 256 << 10

// floodPayload is shared by all floods, and never changed.
var floodPayload = make([]byte, floodSize)

package e2e

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// way is how clients reach mqedge.
type way string

const (
	direct      way = "direct"   // a listener for their protocol
	viaAuto     way = "auto"     // a listener with protocol auto
	viaBalancer way = "balancer" // a listener for their protocol, behind a trusted load balancer
)

type column struct {
	protocol
	way way
}

// Addresses of clients, of the load balancer and of the listener. EMQX calls its hooks from 127.0.0.1.
const (
	alice      = "127.1.0.1"
	bob        = "127.1.0.2"
	carol      = "127.1.0.3"
	outsider   = "127.2.0.1"
	balancerIP = "127.3.0.1"
	frontIP    = "127.4.0.1"
)

// rig is the setting of one cell: mqedge with the TLS listener "front", whose upstream "app" has one endpoint.
type rig struct {
	column
	*edge // nil until start
	t     *testing.T
	app   *application
	host  *host // nil for this one

	pki     *authority
	pair    keyPair
	tls     *tls.Config   // of clients
	front   string        // the listener's address
	timeout time.Duration // of clients, for each step
}

// setup is what a test adds to the configuration. Listener, upstream and routes have one key or item on each line.
type setup struct {
	top, listener, routes, upstream string
	tls                             string      // further keys of the listener's tls
	webSocket                       string      // further keys of the listener's websocket
	endpoint                        string      // instead of the application's address
	preferred                       string      // another endpoint, which is picked first
	hooks                           *provider   // is served by the listener "hooks", and by a listener with protocol auto
	devices                         *fake       // a broker that is served in the same way, by the listener "devices"
	prepare                         func(*edge) // changes the command
}

func newRig(t *testing.T, c column) *rig {
	r := &rig{column: c, t: t, pki: newAuthority(t), timeout: patience()}
	r.front = testport.ReserveAt(t, frontIP).String()
	r.pair = r.pki.server()
	r.tls = r.pki.trusting()
	r.tls.NextProtos, r.tls.CurvePreferences = c.alpn, []tls.CurveID{tls.X25519}
	return r
}

// forwarded reports whether a load balancer names the client in X-Forwarded-For.
func (r *rig) forwarded() bool { return r.way == viaBalancer && r.fields }

// readsConnect reports whether the listener has the section mqtt.
func (r *rig) readsConnect() bool { return r.way == viaAuto || strings.HasPrefix(r.key, "mqtt") }

// showCertificate makes peers send a certificate with this common name.
func (r *rig) showCertificate(name string) keyPair {
	pair := r.pki.issue(name, ca.Leaf{CommonName: name, Client: true})
	r.tls.GetClientCertificate = r.pki.trusting(pair).GetClientCertificate
	return pair
}

// onHost opens a socket where mqedge runs.
func (r *rig) onHost(open func() error) error {
	if r.host != nil {
		return r.host.do(open)
	}
	return open()
}

func (r *rig) startApplication() {
	var l net.Listener
	must.Succeed(r.t, r.onHost(func() (err error) {
		l, err = (&net.ListenConfig{Control: smallBuffers}).Listen(r.t.Context(), "tcp", "127.0.0.1:0")
		return err
	}))
	r.app = serveApplication(r.t, l, r.protocol)
}

func (r *rig) start(s setup) {
	r.t.Helper()
	if r.app == nil {
		r.startApplication()
	}
	r.edge = newEdge(r.t, r.config(s))
	if s.prepare != nil {
		s.prepare(r.edge)
	}
	r.launch()
	r.awaitReady()
}

func (r *rig) config(s setup) string {
	listener := []string{s.listener, fmt.Sprintf("tls: {certificates: [%s], client_auth: request, client_ca_file: %q, %s}", r.pair.yaml(), r.pki.file(), s.tls)}
	endpoint := cmp.Or(s.endpoint, r.app.Addr().String())
	upstream := []string{s.upstream, "endpoints: " + endpoints(endpoint)}
	if s.preferred != "" {
		upstream[1] = fmt.Sprintf("endpoints: [{address: %q, weight: 100}, {address: %q}]", s.preferred, endpoint)
	}
	key, fallback, routes := r.key, "app", []string{s.routes}
	var listeners, upstreams string

	if s.hooks != nil {
		listeners += "  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}\n"
		upstreams += fmt.Sprintf("  hooks: {endpoints: %s, exhook: {early_ack: [%s]}}\n", endpoints(s.hooks.addr), earlyHooks)
	}
	if s.devices != nil {
		listeners += "  devices: {bind: 127.0.0.1:0, upstream: devices}\n"
		upstreams += fmt.Sprintf("  devices: {endpoints: %s}\n", endpoints(s.devices.address()))
	}
	switch {
	case r.way == viaAuto:
		key = "auto"
		if s.hooks != nil {
			routes = append(routes, "{protocol: grpc, source: [127.0.0.1], upstream: hooks}")
		}
		if s.devices != nil {
			routes = append(routes, "{protocol: mqtt, upstream: devices}")
		}
		if r.requests {
			routes, fallback = append(routes, fmt.Sprintf("{protocol: %s, upstream: app}", r.key)), ""
		} else if !r.terminated {
			upstream = append(upstream, fmt.Sprint("websocket_port: ", portOf(r.t, endpoint)))
		}
	case r.forwarded():
		s.webSocket += "\ntrust_forwarded: [" + balancerIP + "]"
	case r.way == viaBalancer:
		listener = append(listener, "proxy_protocol: {trust: ["+balancerIP+"]}")
	}
	if r.terminated {
		s.webSocket += "\nterminate: true"
	}
	listener = append(listener, "websocket: {"+flow([]string{s.webSocket})+"}")
	listener = append(listener, fmt.Sprintf("bind: %s\nprotocol: %s\nupstream: %q\nroutes: [%s]", r.front, key, fallback, flow(routes)))
	return fmt.Sprintf("%s\nlisteners:\n  front: {%s}\n%supstreams:\n  app: {%s}\n%s", s.top, flow(listener), listeners, flow(upstream), upstreams)
}

// flow joins all lines with commas.
func flow(parts []string) string {
	return strings.Join(strings.FieldsFunc(strings.Join(parts, "\n"), func(r rune) bool { return r == '\n' }), ", ")
}

// smallBuffers gives a socket the segments of Ethernet and a small window. With those of loopback, the kernel would take all of
// each flood.
func smallBuffers(_, _ string, raw syscall.RawConn) error {
	return raw.Control(func(fd uintptr) {
		syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1400)
		syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 16<<10)
	})
}

// dialFrom opens a TCP connection until the end of the test.
func (r *rig) dialFrom(ip string) (c net.Conn, err error) {
	dialer := net.Dialer{Timeout: r.timeout, LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}, Control: smallBuffers}
	err = r.onHost(func() error {
		c, err = dialer.Dial("tcp", r.front)
		return err
	})
	if err == nil {
		r.t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(r.timeout))
	}
	return c, err
}

// dialAs opens a TCP connection for a client, from the load balancer if the column has one.
func (r *rig) dialAs(client string) (net.Conn, error) {
	if r.way != viaBalancer {
		return r.dialFrom(client)
	}
	c, err := r.dialFrom(balancerIP)
	if err == nil && !r.fields {
		err = writeProxyHeader(c, client)
	}
	return c, err
}

func writeProxyHeader(c net.Conn, client string) error {
	_, err := proxyproto.HeaderProxyFromAddrs(2, &net.TCPAddr{IP: net.ParseIP(client), Port: 50000}, c.RemoteAddr()).WriteTo(c)
	return err
}

// talkOver starts TLS and the protocol. It closes the connection if that fails.
func (r *rig) talkOver(c net.Conn, header http.Header) (*peer, error) {
	p := &peer{Conn: tls.Client(c, r.tls), protocol: r.protocol, ctx: r.t.Context(), header: header, timeout: r.timeout}
	err := p.Handshake()
	if err == nil {
		err = r.talk(p)
	}
	if err != nil {
		c.Close()
	}
	return p, err
}

// open connects a client without asking for anything.
func (r *rig) open(client string) (*peer, error) {
	c, err := r.dialAs(client)
	if err != nil {
		return nil, err
	}
	return r.talkOver(c, r.headerFor(client))
}

func (r *rig) headerFor(client string) http.Header {
	if r.forwarded() {
		return http.Header{"X-Forwarded-For": {client}}
	}
	return http.Header{}
}

// try connects a client and asks for an action. The connection stays open only if that succeeds.
func (r *rig) try(client string, a action) (*peer, error) {
	p, err := r.open(client)
	if err != nil {
		return nil, err
	}
	if err = p.ask(a); err != nil {
		p.Close()
	}
	return p, err
}

func (r *rig) mustServe(client string, a action) *peer {
	r.t.Helper()
	p, err := r.try(client, a)
	if err != nil {
		r.t.Fatalf("%s was not served: %v", client, err)
	}
	return p
}

// awaitServed is mustServe for clients that may have to try again.
func (r *rig) awaitServed(client string, a action) (p *peer) {
	r.t.Helper()
	eventually(r.t, func() string {
		var err error
		if p, err = r.try(client, a); err != nil {
			return fmt.Sprintf("%s is not served: %v", client, err)
		}
		return ""
	})
	return p
}

// mustRefuse checks that a new client is refused. A load balancer's connection also carries other clients, so it must get a status.
func (r *rig) mustRefuse(client string, status refusal) {
	r.t.Helper()
	before := len(r.app.sightings())
	_, err := r.try(client, reply)
	switch {
	case err == nil:
		r.t.Fatalf("%s was served", client)
	case isTimeout(err):
		r.t.Fatalf("%s was neither served nor refused: %v", client, err)
	case len(r.app.sightings()) > before:
		r.t.Fatalf("%s reached the application, and then got %v", client, err)
	case r.forwarded() && r.requests && !errors.Is(err, status):
		r.t.Fatalf("%s got %v, want %s", client, err, status)
	}
}

// send completes the TLS handshake for a client and writes the input. It tries again if a short timeout or a low limit ends the handshake.
func (r *rig) send(client, input string) (secure *tls.Conn) {
	r.t.Helper()
	eventually(r.t, func() string {
		c, err := r.dialAs(client)
		if err == nil {
			secure = tls.Client(c, r.tls)
			err = secure.Handshake()
		}
		if err != nil {
			return err.Error()
		}
		return ""
	})
	io.WriteString(secure, input) // mqedge may refuse it before the end
	return secure
}

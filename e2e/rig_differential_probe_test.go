package e2e

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// The protocols of probes.
const (
	overMQTT      = "mqtt"
	overHTTP      = "http"
	overWebSocket = "websocket"
	overGRPC      = "grpc"
	overTLS       = "tls" // Only counted: any of the others can be inside.
)

// finalBinaryFrame is the first byte of a WebSocket message in one frame.
const finalBinaryFrame = 0x82

// probe is one connection with one request or CONNECT. Probes are written as raw bytes, because libraries correct odd spellings.
type probe struct {
	protocol string
	source   string
	to       netip.AddrPort

	needsProxyHeader bool
	proxyFor         string // The source in a PROXY header, if the probe sends one.

	tls         bool
	sni         string
	certificate string // A key of clientCertificates.

	clientID string // The start of the client id.

	method, host, target string
	header               []headerField

	odd bool // mqedge may refuse the probe without a note, because servers differ in how they read it.
}

type headerField struct{ name, value string }

func (p probe) String() string {
	text := fmt.Sprintf("%s from %s to %s", p.protocol, p.source, p.to)
	if p.proxyFor != "" {
		text += " with a PROXY header for " + p.proxyFor
	}
	if p.tls {
		text += fmt.Sprintf(" with SNI %q and certificate %q", p.sni, p.certificate)
	}
	if p.protocol == overMQTT {
		return text + ": client id " + p.clientID + "..."
	}
	return text + fmt.Sprintf(": %s %s, Host %q, %v", p.method, p.target, p.host, p.header)
}

func (p probe) countIn(counts map[string]int) {
	counts[p.protocol]++
	if p.tls {
		counts[overTLS]++
	}
}

func (p probe) headerValue(name string) string {
	for _, h := range p.header {
		if h.name == name {
			return h.value
		}
	}
	return ""
}

// pathOf removes the query and the fragment from a request target.
func pathOf(target string) string { return target[:strings.IndexAny(target+"?", "?#")] }

// withOtherEnding returns the probe with a slash at the end of its path added or removed.
func (p probe) withOtherEnding() (twin probe, ok bool) {
	path := pathOf(p.target)
	if len(path) <= 1 {
		return p, false
	}
	if p.target, ok = strings.CutSuffix(path, "/"); !ok {
		p.target += "/"
	}
	return p, true
}

// hostAndTarget returns the host that the request names, in its normal form, and the target without a host.
func (p probe) hostAndTarget() (host, target string) {
	host, target = p.host, p.target
	if absolute, ok := strings.CutPrefix(target, "http://"); ok {
		slash := strings.Index(absolute, "/")
		host, target = absolute[:slash], absolute[slash:]
	}
	host, _, _ = strings.Cut(host, ":")
	return strings.ToLower(strings.TrimSuffix(host, ".")), target
}

// clientCertificates has a TLS configuration for each certificate that a probe can present.
type clientCertificates map[string]*tls.Config

// prober sends probes within a network namespace.
type prober struct {
	host         *host
	certificates clientCertificates
	sent         int
}

// send returns when each probe has been answered or its connection has been closed. It returns the ids by which backends know them.
func (s *prober) send(t testing.TB, probes ...probe) (ids []string) {
	t.Helper()
	must.Succeed(t, s.host.do(func() error {
		for _, p := range probes {
			s.sent++
			id := fmt.Sprint("probe", s.sent)
			ids = append(ids, id)
			// Any other error is one of the many ways to refuse a client. The backends know whether it was admitted.
			if err := s.exchange(p, id); isTimeout(err) {
				return fmt.Errorf("%v: %w", p, err)
			}
		}
		return nil
	}))
	return ids
}

func (s *prober) exchange(p probe, id string) error {
	dialer := net.Dialer{Timeout: patience(), LocalAddr: &net.TCPAddr{IP: net.ParseIP(p.source)}}
	conn, err := dialer.Dial("tcp", p.to.String())
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.(*net.TCPConn).SetLinger(0) // Sockets in TIME_WAIT would use up the source ports in a long run.
	conn.SetDeadline(time.Now().Add(patience()))
	if p.proxyFor != "" {
		fmt.Fprintf(conn, "PROXY TCP4 %s %s 1024 %d\r\n", p.proxyFor, p.to.Addr(), p.to.Port())
	}
	if p.tls {
		config := s.certificates[p.certificate].Clone()
		config.ServerName, config.InsecureSkipVerify = p.sni, true
		config.CurvePreferences = []tls.CurveID{tls.X25519, tls.CurveP256} // The default costs much more CPU time.
		if p.protocol == overGRPC {
			config.NextProtos = []string{"h2"}
		}
		conn = tls.Client(conn, config)
	}
	switch p.protocol {
	case overMQTT:
		return writeAndAwaitResponse(conn, conn, testmqtt.Connect(p.clientID+id, 0))
	case overGRPC:
		return p.call(conn, id)
	default:
		return p.request(conn, id)
	}
}

func writeAndAwaitResponse(w io.Writer, r io.Reader, message []byte) error {
	if _, err := w.Write(message); err != nil {
		return err
	}
	_, err := r.Read(make([]byte, 1))
	return err
}

// request sends an HTTP/1.1 request, and CONNECT if it becomes a WebSocket.
func (p probe) request(conn net.Conn, id string) error {
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: %s\r\nProbe: %s\r\n", p.method, p.target, p.host, id)
	for _, h := range p.header {
		head += h.name + ": " + h.value + "\r\n"
	}
	if p.protocol == overWebSocket {
		head += "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: mqtt\r\n" +
			"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
	}
	if _, err := io.WriteString(conn, head+"\r\n"); err != nil {
		return err
	}
	r := bufio.NewReader(conn)
	response, err := http.ReadResponse(r, nil)
	if err != nil || response.StatusCode != http.StatusSwitchingProtocols {
		return err
	}
	const masked = 0x80 // A masking key of zeros leaves the payload as it is.
	connect := testmqtt.Connect(id, 0)
	return writeAndAwaitResponse(conn, r, append([]byte{finalBinaryFrame, masked | byte(len(connect)), 0, 0, 0, 0}, connect...))
}

// call makes a gRPC call with an empty message.
func (p probe) call(conn net.Conn, id string) error {
	scheme := "http"
	if p.tls {
		scheme = "https"
	}
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for _, h := range append([]headerField{
		{":method", p.method}, {":scheme", scheme}, {":authority", p.host}, {":path", p.target},
		{"content-type", "application/grpc"}, {"te", "trailers"}, {"probe", id},
	}, p.header...) {
		encoder.WriteField(hpack.HeaderField{Name: strings.ToLower(h.name), Value: h.value})
	}
	out := bytes.NewBufferString(http2.ClientPreface)
	framer := http2.NewFramer(out, conn)
	framer.WriteSettings()
	framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true})
	framer.WriteData(1, true, make([]byte, 5))
	if _, err := out.WriteTo(conn); err != nil {
		return err
	}
	framer.SetMaxReadFrameSize(1 << 14) // An error page in HTTP/1.1 must not be taken for the start of a huge frame.
	for {
		frame, err := framer.ReadFrame()
		if err != nil {
			return err
		}
		switch frame.(type) {
		case *http2.HeadersFrame, *http2.RSTStreamFrame, *http2.GoAwayFrame:
			return nil
		}
	}
}

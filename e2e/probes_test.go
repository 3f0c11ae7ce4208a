package e2e

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	dialling "github.com/mqedge/mqedge/proxy/dial"
	checks "github.com/mqedge/mqedge/proxy/probe"
)

// An edge probes its endpoints whenever it has doubts, for example because the host is busy. A test cannot foresee that. So the stand-ins tell
// probes from clients here, and keep them out of what tests count and examine.

// probeNames begin the client ids and user agents of the edge's own connections.
var probeNames = []string{"mqedge-probe", "mqedge-sessions-"}

// probeOpenings are all that a probe sends if it has no name: nothing, PINGREQ, or the mere beginning of MQTT, HTTP or TLS.
var probeOpenings = []string{"", "\xc0\x00", "\x10\n", "GET / HTTP/1.1\r\n", "\x16\x03\x01\x00\n"}

// namesProbe reports whether a client id, a user agent or the bytes that contain one belong to a probe.
func namesProbe(text string) bool {
	return slices.ContainsFunc(probeNames, func(name string) bool { return strings.Contains(text, name) })
}

// isProbe waits for the first bytes of a connection, and leaves them unread. It takes a probe inside TLS for a client, unless that has a PROXY header.
func isProbe(c net.Conn) bool {
	first := peek(c)
	if header, err := proxyproto.Read(bufio.NewReader(bytes.NewReader(first))); err == nil {
		return header.Command.IsLocal() || header.SourceAddr.String() == c.RemoteAddr().String()
	}
	return slices.Contains(probeOpenings, string(first)) || namesProbe(string(first))
}

// peek returns nothing if the connection ends before its first byte.
func peek(c net.Conn) []byte {
	raw, err := c.(syscall.Conn).SyscallConn()
	if err != nil {
		return nil
	}
	buffer, n := make([]byte, 1024), 0
	raw.Read(func(fd uintptr) bool {
		n, _, err = syscall.Recvfrom(int(fd), buffer, syscall.MSG_PEEK)
		return err != syscall.EAGAIN && err != syscall.EINTR
	})
	return buffer[:max(n, 0)]
}

// answerProbe serves a probe as a healthy broker or web server would.
func answerProbe(c net.Conn) {
	r := bufio.NewReader(c)
	proxyproto.Read(r) // It reads nothing if there is no header.
	if first, err := r.Peek(1); err != nil || first[0] != 'G' {
		acknowledgeFrom(r, c)
		return
	}
	if _, err := http.ReadRequest(r); err == nil {
		io.WriteString(c, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
	}
}

func TestAStandInKeepsTheEdgesProbesFromItsTest(t *testing.T) {
	t.Parallel()
	node := startFake(t, func(c net.Conn) { io.WriteString(c, "served") })
	for _, version := range []byte{0, 1, 2} {
		d := dialling.Dialer{Proxy: version}
		for _, p := range []balancer.Prober{checks.TCP{Dialer: d}, checks.Ping{Dialer: d}, checks.MQTT{Dialer: d}, checks.HTTP{Dialer: d}} {
			if err := p.Probe(t.Context(), node.address()); err != nil {
				t.Errorf("%T with PROXY version %d: %v", p, version, err)
			}
		}
	}
	for _, header := range []string{"", "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n"} {
		c := dial(t, node.address())
		must.Value(c.Write(append([]byte(header), testmqtt.Connect("device", 60)...)))(t)
		must.Value(io.ReadFull(c, make([]byte, len("served"))))(t)
	}
	if node.came() != 2 {
		t.Errorf("%d clients were counted, want 2", node.came())
	}
}

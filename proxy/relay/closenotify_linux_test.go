package relay

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

// eachTLSPairInALoop runs a test with the client's TLS connection and the socket under it, after a message in each direction.
func eachTLSPairInALoop(t *testing.T, test func(t *testing.T, g *rig, secure *tls.Conn, wire *net.TCPConn)) {
	for _, v := range variants {
		if v.loops == 0 || v.tls == 0 {
			continue
		}
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v, Options{})
			g.client.SetDeadline(time.Now().Add(patience))
			g.server.SetDeadline(time.Now().Add(patience))
			passByte(t, g.client, g.server)
			passByte(t, g.server, g.client)
			secure := g.client.(*tls.Conn)
			test(t, g, secure, secure.NetConn().(*net.TCPConn))
		})
	}
}

func passByte(t *testing.T, from, to net.Conn) {
	t.Helper()
	must.Value(from.Write([]byte{1}))(t)
	must.Value(io.ReadFull(to, make([]byte, 1)))(t)
}

// emptySegments returns how many segments without data have come to c.
func emptySegments(t *testing.T, c *net.TCPConn) uint32 {
	t.Helper()
	var info unix.TCPInfo
	must.Succeed(t, must.Value(c.SyscallConn())(t).Control(func(fd uintptr) { info = must.Value(rawTCPInfo(int(fd)))(t) }))
	return info.Segs_in - info.Data_segs_in
}

// acknowledgeNow sends the delayed ACK of c. If it came later, it would make the peer's kernel send what it is holding back.
func acknowledgeNow(t *testing.T, c *net.TCPConn) {
	t.Helper()
	must.Succeed(t, must.Value(c.SyscallConn())(t).Control(func(fd uintptr) { rawSetInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) }))
}

func TestCloseNotifyAndFINShareAPacket(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"endpoint", "client"} {
		t.Run("the "+first+" closes first", func(t *testing.T) {
			t.Parallel()
			eachTLSPairInALoop(t, func(t *testing.T, g *rig, secure *tls.Conn, wire *net.TCPConn) {
				if first == "client" {
					must.Succeed(t, secure.CloseWrite())
					must.Value(io.ReadAll(g.server))(t)
					passByte(t, g.server, secure) // This carries the ACK for the client's alert.
				}
				acknowledgeNow(t, wire)
				before := emptySegments(t, wire)
				g.server.Close()
				if alert := must.Value(io.ReadAll(wire))(t); len(alert) == 0 {
					t.Error("the stream ended without close_notify")
				}
				if n := emptySegments(t, wire) - before; n != 0 {
					t.Errorf("segments without data = %d, want the FIN to come with the alert", n)
				}
			})
		})
	}
}

func TestCloseNotifyArrivesAlthoughUnreadBytesCauseAReset(t *testing.T) {
	t.Parallel()
	eachTLSPairInALoop(t, func(t *testing.T, g *rig, secure *tls.Conn, wire *net.TCPConn) {
		must.Succeed(t, secure.CloseWrite())
		must.Value(io.ReadAll(g.server))(t)
		wire.SetDeadline(time.Now().Add(patience)) // crypto/tls lets it expire after its alert.
		must.Value(wire.Write([]byte("never read")))(t)
		must.Value(g.server.Write([]byte("last words")))(t)
		g.server.Close()
		if got, err := io.ReadAll(secure); string(got) != "last words" || err != nil {
			t.Errorf("the client read %q and %v, want the last words and close_notify", got, err)
		}
	})
}

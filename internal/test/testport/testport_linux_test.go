package testport

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestAPortRefusesConnectionsAndStaysBoundAfterItsListenerIsClosed(t *testing.T) {
	l := Listen(t)
	l.Close()
	if _, err := net.Dial("tcp", l.Addr().String()); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a connection to the port: %v", err)
	}
	dialer := net.Dialer{LocalAddr: l.Addr()} // without SO_REUSEADDR
	if _, err := dialer.Dial("tcp", Listen(t).Addr().String()); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a connection from the port: %v", err)
	}
}

func TestAServerCanListenOnAReservedPort(t *testing.T) {
	testneed.IPv6(t)
	for _, ip := range []string{"127.0.0.1", "0.0.0.0", "::1", "::"} {
		l, err := net.Listen("tcp", ReserveAt(t, ip).String())
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}

func TestAServerCanUseAPortForBothTCPAndUDP(t *testing.T) {
	addr := ReserveWithUDP(t)
	if port := netip.MustParseAddrPort(addr).Port(); port >= firstEphemeral {
		t.Errorf("the kernel may give port %d to another socket", port)
	}
	ListenAt(t, addr)
	must.Succeed(t, must.Value(net.ListenPacket("udp", addr))(t).Close())
}

// fatalRecorder lets a test go on after Fatalf.
type fatalRecorder struct {
	testing.TB
	failed bool
}

func (r *fatalRecorder) Fatalf(string, ...any) { r.failed = true }

func TestAPortThatTheKernelHasChosenMustBeReserved(t *testing.T) {
	wantRejected := func(addr string, want bool) {
		r := &fatalRecorder{TB: t}
		if Reserved(r, addr); r.failed != want {
			t.Errorf("%s: rejected is %v, want %v", addr, r.failed, want)
		}
	}
	wantRejected("127.0.0.1:40000", true)
	wantRejected("127.0.0.1:1883", false)
	wantRejected(Reserve(t), false)
}

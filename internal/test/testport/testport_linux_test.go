package testport

import (
	"errors"
	"net"
	"syscall"
	"testing"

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

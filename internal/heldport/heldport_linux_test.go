package heldport

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func hold(t *testing.T) Port {
	p := must.Value(Hold(netip.MustParseAddrPort("127.0.0.1:0")))(t)
	t.Cleanup(p.Release)
	return p
}

func TestAPortHasOnlyOneHolder(t *testing.T) {
	if _, err := Hold(hold(t).Addr); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("the second holder got %v", err)
	}
}

func TestAClosedListenerFreesItsAddressAlthoughACopyOfItsSocketIsOpen(t *testing.T) {
	addr := hold(t).Addr.String()
	l := must.Value(Listen(addr))(t)
	inherited := must.Value(l.(listener).File())(t) // A child process has such a copy until its exec.
	defer inherited.Close()
	accepted := make(chan error)
	go func() {
		_, err := l.Accept()
		accepted <- err
	}()

	must.Succeed(t, l.Close())
	if err := <-accepted; !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept returned %v", err)
	}
	if _, err := net.Dial("tcp", addr); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a connection to the closed listener: %v", err)
	}
	must.Succeed(t, must.Value(Listen(addr))(t).Close())
}

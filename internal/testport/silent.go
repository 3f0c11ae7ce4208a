package testport

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

// Silent makes Linux ignore attempts to connect to addr until the end of the test, as happens at the address of a deleted pod. It
// listens there with a full queue, and returns the address.
func Silent(t testing.TB, addr string) string {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	raw, err := l.(*net.TCPListener).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var shortened error
	err = raw.Control(func(fd uintptr) { shortened = syscall.Listen(int(fd), 0) })
	if err = errors.Join(err, shortened); err != nil {
		t.Fatal(err)
	}
	filler, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { filler.Close() })
	return l.Addr().String()
}

package testport

import (
	"net"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// Silent makes Linux ignore attempts to connect to addr until the end of the test, as happens at the address of a deleted pod. It
// listens there with a full accept queue, and returns the address.
func Silent(t testing.TB, addr string) string {
	t.Helper()
	l := must.Value(net.Listen("tcp", addr))(t)
	t.Cleanup(func() { l.Close() })
	raw := must.Value(l.(*net.TCPListener).SyscallConn())(t)
	var listenErr error
	must.Succeed(t, raw.Control(func(fd uintptr) { listenErr = syscall.Listen(int(fd), 0) }))
	must.Succeed(t, listenErr)
	filler := must.Value(net.Dial("tcp", l.Addr().String()))(t) // With a backlog of 0, Linux queues one connection.
	t.Cleanup(func() { filler.Close() })
	return l.Addr().String()
}

package proxy

import (
	"bytes"
	"encoding/gob"
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/proxy/relay"
)

// newProcess is a rig with a relay of its own, as the next process has one.
func newProcess(t testing.TB, s *Settings, endpoints ...string) *rig {
	t.Helper()
	own := runRelay(t, relay.RelayOptions{Loops: testneed.Loops(2)})
	copied := *s
	copied.Route.Upstream = nil
	r := prepareRigOn(t, own, "127.0.0.1:0", &copied, endpoints...)
	r.serve()
	return r
}

// everything is what all rigs have.
var everything = Receiver{Listeners: []string{"test"}, Upstreams: []string{"test"}}

// handOverTo moves all connections of r that can move, and returns how many there were.
func (r *rig) handOverTo(t testing.TB, next *rig) int {
	t.Helper()
	m := NewHandover([]*Listener{r.Listener}, everything)
	n := 0
	for batch := m.Next(10); batch != nil; batch = m.Next(10) {
		for _, moving := range batch {
			pass(t, moving, next)
			n++
		}
	}
	return n
}

// pass moves a connection to next as another process would get it.
func pass(t testing.TB, detached *Detached, next *rig) {
	t.Helper()
	var wire bytes.Buffer
	must.Succeed(t, gob.NewEncoder(&wire).Encode(detached.Saved))
	a := Adoption{
		Pool: next.pool, Sources: next.settings.Load().Route.Dialer.Sources,
		Files: []int{duplicate(t, detached.Files[0]), duplicate(t, detached.Files[1])},
	}
	must.Succeed(t, gob.NewDecoder(&wire).Decode(&a.Saved))
	detached.Release()
	must.Succeed(t, next.Adopt(a))
}

func duplicate(t testing.TB, fd int) int {
	t.Helper()
	fd, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	must.Succeed(t, err)
	return fd
}

// exchange checks that bytes arrive in both directions.
func exchange(t testing.TB, client, endpoint net.Conn) {
	t.Helper()
	for _, way := range [][2]net.Conn{{client, endpoint}, {endpoint, client}} {
		send(t, way[0], published)
		if got := receive(t, way[1], len(published)); !bytes.Equal(got, published) {
			t.Fatalf("got %x, want %x", got, published)
		}
	}
}

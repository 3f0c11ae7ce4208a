package sockets_test

import (
	"net"
	"testing"

	"github.com/mqedge/mqedge/edge/upgrade/sockets"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// listening adds a listening socket and returns its address.
func listening(t *testing.T, s *sockets.Set, r sockets.Role, key string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	f, err := l.(*net.TCPListener).File()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	s.Add(r, key, f)
	return l.Addr().String()
}

func TestASocketIsFoundByItsKeyOrAddressAndSystemdsByItsName(t *testing.T) {
	var s sockets.Set
	before := listening(t, &s, sockets.Listener, "127.0.0.1:0")
	unit := listening(t, &s, sockets.Systemd, "mqtt")
	for _, c := range []struct {
		role             sockets.Role
		owner, key, addr string
		want             string
	}{
		{sockets.Listener, "any", "127.0.0.1:0", "127.0.0.1:0", before},
		{sockets.Listener, "any", "other", before, before},
		{sockets.Admin, sockets.AdminName, before, before, ""},
		{sockets.Listener, "any", unit, unit, unit},
		{sockets.Listener, "mqtt", "0.0.0.0:1", "0.0.0.0:1", unit},
		{sockets.Listener, "any", "0.0.0.0:1", "0.0.0.0:1", ""},
	} {
		got := s.Find(c.role, c.owner, c.key, c.addr, nil)
		if c.want == "" && got != nil || c.want != "" && (got == nil || got.Addr != c.want) {
			t.Errorf("for %s of %s %q: got %+v, want %q", c.role, c.owner, c.addr, got, c.want)
		}
	}
	if got := s.Find(sockets.Listener, "mqtt", "", unit, s.All()); got != nil {
		t.Errorf("a socket in use was found: %+v", got)
	}
	s.Release()
	if left := s.All(); len(left) != 1 || !left[0].Held() {
		t.Errorf("after the release: %+v", left)
	}
}

func TestAnAddressIsClaimedOnceItIsFree(t *testing.T) {
	l := testport.Listen(t)
	var s sockets.Set
	a := sockets.Awaited{Role: sockets.Admin, Key: "admin.bind", Addr: l.Addr().String()}
	if a.Free() || s.Claim(a) {
		t.Error("the address of another socket was claimed")
	}
	l.Close()
	if !a.Free() || !s.Claim(a) {
		t.Fatal("a free address was not claimed")
	}
	defer s.Release()
	if got := s.Find(sockets.Admin, "", a.Addr, a.Addr, nil); got == nil {
		t.Error("the claimed socket is not found")
	}
	if a.Free() {
		t.Error("the address is still free")
	}
}

package socketuser

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"testing"
	"testing/fstest"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func needSockDiag(t *testing.T) {
	testneed.Feature(t, "sock_diag", func() error {
		_, server := connect(t, "127.0.0.1", "127.0.0.1")
		_, err := OfPeer(server)
		return err
	})
}

// connect returns both ends of a connection to host, whose listener is bound to bind.
func connect(t *testing.T, bind, host string) (client, server *net.TCPConn) {
	l := must.Value(net.Listen("tcp", net.JoinHostPort(bind, "0")))(t)
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	client = must.Value(net.Dial("tcp", net.JoinHostPort(host, port)))(t).(*net.TCPConn)
	server = must.Value(l.Accept())(t).(*net.TCPConn)
	t.Cleanup(func() {
		client.Close()
		server.Close()
	})
	return client, server
}

func wantOwnUser(t *testing.T, server *net.TCPConn) {
	t.Helper()
	if uid, err := OfPeer(server); uid != os.Geteuid() || err != nil {
		t.Errorf("user of %v = %d, %v, want %d", server.RemoteAddr(), uid, err, os.Geteuid())
	}
}

func TestThePeersUserIsFoundInEveryAddressFamily(t *testing.T) {
	testneed.IPv6(t)
	needSockDiag(t)
	for _, test := range [][2]string{{"127.0.0.1", "127.0.0.1"}, {"::1", "::1"}, {"::", "127.0.0.1"}, {"::", "::1"}} {
		_, server := connect(t, test[0], test[1])
		wantOwnUser(t, server)
	}
	if !Supported() {
		t.Error("Supported() = false, want true")
	}
}

func TestAPeerThatOnlyStopsSendingKeepsItsUser(t *testing.T) {
	needSockDiag(t)
	client, server := connect(t, "127.0.0.1", "127.0.0.1")
	must.Succeed(t, client.CloseWrite())
	must.Value(io.ReadAll(server))(t)
	wantOwnUser(t, server)
}

func TestAClosedSocketHasNoUser(t *testing.T) {
	needSockDiag(t)
	for name, linger := range map[string]int{"close": -1, "reset": 0} {
		client, server := connect(t, "127.0.0.1", "127.0.0.1")
		must.Succeed(t, client.SetLinger(linger))
		must.Succeed(t, client.Close())
		testwait.Until(t, "the peer is not local after a "+name, func() bool {
			_, err := OfPeer(server)
			return errors.Is(err, ErrNotLocal)
		})
	}
}

func TestAListenerOnThePeersPortIsNotThePeer(t *testing.T) {
	needSockDiag(t)
	l := must.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	if socket, _ := find(l.Addr().(*net.TCPAddr).AddrPort(), netip.MustParseAddrPort("127.0.0.1:1")); socket.isOpenConnection() {
		t.Errorf("the listener counts as a connection: %+v", socket)
	}
}

func TestTheOverflowUserCountsOnlyWhereAllUsersAreMapped(t *testing.T) {
	const all, some = "         0          0 4294967295\n", "0 100000 65536\n"
	for name, test := range map[string]struct {
		uid      int
		files    map[string]string
		unmapped bool
	}{
		"nobody on a host":               {65534, map[string]string{"self/uid_map": all}, false},
		"nobody in a namespace":          {65534, map[string]string{"self/uid_map": some}, true},
		"root in a namespace":            {0, map[string]string{"self/uid_map": some}, false},
		"another overflow user":          {99, map[string]string{"self/uid_map": some, "sys/kernel/overflowuid": "99\n"}, true},
		"a kernel without namespaces":    {65534, map[string]string{"self/status": ""}, false},
		"no /proc":                       {65534, nil, true},
		"an ordinary user without /proc": {1000, nil, false},
	} {
		proc := make(fstest.MapFS)
		for file, text := range test.files {
			proc[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := mayBeUnmapped(test.uid, proc); got != test.unmapped {
			t.Errorf("%s: mayBeUnmapped = %v, want %v", name, got, test.unmapped)
		}
	}
}

package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// vanish makes the kernel drop all packets for c, as if its host had lost power.
func vanish(t testing.TB, c *net.TCPConn) {
	t.Helper()
	drop := [1]unix.SockFilter{{Code: unix.BPF_RET | unix.BPF_K, K: 0}}
	raw, err := c.SyscallConn()
	must.Succeed(t, err)
	must.Succeed(t, raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &drop[0]})
	}))
	must.Succeed(t, err)
}

func TestAReloadChangesTheDetectionOfVanishedPeers(t *testing.T) {
	t.Parallel()
	testneed.SocketFilters(t)
	conns := make(chan net.Conn, 8)
	node := startRawFake(t, "127.0.0.1:0", func(c net.Conn) { conns <- c; io.Copy(c, c) })
	const config = `
access_log: {path: "-"}
listeners:
  tcp: {bind: 127.0.0.1:0, upstream: words, protocol: tcp%s}
upstreams:
  words: {%s endpoints: %s}
`
	e := start(t, fmt.Sprintf(config, "", "", endpoints(node.address())))
	before := dial(t, e.addr("tcp"))
	awaitValue(t, "the first connection", conns)
	e.reload(fmt.Sprintf(config, ", tcp: {user_timeout: 1s}", "tcp: {keepalive: 1s, user_timeout: 3s},", endpoints(node.address())))

	client := dial(t, e.addr("tcp"))
	endpoint := awaitValue(t, "the second connection", conns)
	vanish(t, client)
	_, err := endpoint.Write([]byte("hello"))
	must.Succeed(t, err)
	e.awaitAccess("reason", "client_reset")

	dial(t, e.addr("tcp"))
	vanish(t, (<-conns).(*net.TCPConn))
	e.awaitAccess("reason", "upstream_reset")

	_, err = before.Write([]byte("hello")) // older than the reload
	must.Succeed(t, err)
	_, err = io.ReadFull(before, make([]byte, 5))
	must.Succeed(t, err)
	if n := e.listener("tcp").Active; n != 1 {
		t.Errorf("%d connections are left, want 1", n)
	}
}

// The kernel's user timeout would also end a connection whose peer is alive but keeps its receive window closed.
func TestLongADeviceThatAcceptsNoDataStaysWhileItPings(t *testing.T) {
	t.Parallel()
	const userTimeout = 8 * time.Second
	pings := make(chan struct{}, 1)
	node := startFake(t, func(c net.Conn) {
		r := bufio.NewReader(c)
		readPacket(r)
		c.Write([]byte{packetConnack, 2, 0, 0})
		go c.Write(append([]byte{0x30, 0xff, 0xff, 0xff, 0x7f}, make([]byte, 1<<20)...)) // the beginning of a firmware image
		for {
			if _, _, err := readPacket(r); err != nil {
				return
			}
			pings <- struct{}{}
		}
	})
	e := start(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, tcp: {user_timeout: %v}}
upstreams:
  emqx: {endpoints: %s}
`, userTimeout, endpoints(node.address())))
	full, shrunk := dial(t, e.addr("mqtt")), dial(t, e.addr("mqtt"))
	must.Succeed(t, shrunk.SetReadBuffer(4096)) // Its kernel has offered a larger window already.
	clients := map[string]*net.TCPConn{"full": full, "shrunk": shrunk}
	for id, c := range clients {
		must.Succeed(t, c.SetDeadline(time.Time{}))
		_, err := c.Write(testmqtt.Connect(id, 600))
		must.Succeed(t, err)
	}
	for began, ticks := time.Now(), time.Tick(time.Second); time.Since(began) < userTimeout+4*time.Second; <-ticks {
		for id, c := range clients {
			_, err := c.Write([]byte{packetPingreq, 0})
			must.Succeed(t, err)
			awaitValue(t, "the ping of "+id, pings)
		}
	}
}

// probedPeers counts the connections to a port of the edge whose keepalive timer is running. It reads the edge's own table, because
// another test may have moved the main thread of this process into a network namespace.
func (e *edge) probedPeers(addr string) (probed int) {
	e.t.Helper()
	const established, keepaliveTimer = "01", "02:"
	port := fmt.Sprintf(":%04X", netip.MustParseAddrPort(addr).Port())
	table := must.Value(os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", e.cmd.Process.Pid)))(e.t)
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if strings.HasSuffix(fields[1], port) && fields[3] == established && strings.HasPrefix(fields[5], keepaliveTimer) {
			probed++
		}
	}
	return probed
}

func TestCallersAreProbedByDefaultAndDevicesOnTheirPortAreNot(t *testing.T) {
	t.Parallel()
	for tcp, want := range map[string]int{"{}": 1, "{keepalive: 0s}": 0, "{keepalive: 1h}": 3} {
		e := start(t, fmt.Sprintf(`
listeners:
  front: {bind: 127.0.0.1:0, protocol: auto, tcp: %s, upstream: emqx, routes: [{protocol: grpc, upstream: shop}]}
upstreams:
  emqx: {endpoints: %s}
  shop: {endpoints: %s}
`, tcp, endpoints(startFake(t, acknowledge).address()), endpoints(startService(t, "shop"))))
		addr := e.addr("front")
		mustConnect(t, addr, nil, "first")
		mustConnect(t, addr, nil, "second")
		awaitServedBy(t, startEMQX(t, addr, "emqx@a", insecure.NewCredentials()).conn, "/shop.Stock/List", "shop")
		eventually(t, func() string {
			if got := e.probedPeers(addr); got != want {
				return fmt.Sprintf("with tcp: %s, %d connections are probed, want %d", tcp, got, want)
			}
			return ""
		})
	}
}

// Probes wake the radio of a device. Go turns them on for every socket that it takes over, and the socket of an HTTP client is such a one.
func TestHTTPClientsAreProbedOnlyIfTheListenerSaysSo(t *testing.T) {
	t.Parallel()
	site := httptest.NewServer(http.NotFoundHandler())
	defer site.Close()
	for tcp, want := range map[string]int{"{}": 0, "{keepalive: 1h}": 1} {
		e := start(t, fmt.Sprintf(`
listeners:
  front: {bind: 127.0.0.1:0, protocol: http, tcp: %s, upstream: site}
upstreams:
  site: {endpoints: %s}
`, tcp, endpoints(site.Listener.Addr().String())))
		addr := e.addr("front")
		client := dial(t, addr)
		must.Value(io.WriteString(client, "GET / HTTP/1.1\r\nHost: site\r\n\r\n"))(t)
		must.Value(http.ReadResponse(bufio.NewReader(client), nil))(t).Body.Close()
		// The table shows the timer of the probes only once the response is acknowledged. This part of a request acknowledges it at once.
		must.Value(io.WriteString(client, "G"))(t)
		eventually(t, func() string {
			if got := e.probedPeers(addr); got != want {
				return fmt.Sprintf("with tcp: %s, %d connections are probed, want %d", tcp, got, want)
			}
			return ""
		})
	}
}

package e2e

import (
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	paho3 "github.com/eclipse/paho.mqtt.golang"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestClientsOfAFullListenerWaitForOthersToLeave(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startBroker(t)
	e := start(t, fmt.Sprintf(`
listeners:
  mqtts:
    bind: 127.0.0.1:0
    tls: {certificates: [%s]}
    max_connections: 1
    max_connections_queue: 1
    upstream: emqx
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`, pki.server().yaml(), endpoints(node.Addr())))
	first := mustConnect(t, e.addr("mqtts"), pki.trusting(), "first")
	served := make(chan struct{})
	go func() {
		defer close(served)
		dial311(t, "ssl://"+e.addr("mqtts"), "waits", func(o *paho3.ClientOptions) { o.SetTLSConfig(pki.trusting()) })
	}()
	e.awaitMetric(`mqedge_connections_waiting{listener="mqtts",queue="max_connections"}`, 1)
	if out, _, _ := run(t, "status", "--admin", e.admin); !strings.Contains(out, "queued connections: 1") {
		t.Errorf("mqedge status:\n%s", out)
	}
	if _, err := connect(e.addr("mqtts"), pki.trusting(), "too many"); err == nil {
		t.Error("a client was served although the queue is full")
	}
	must.Succeed(t, first.ping())
	must.Succeed(t, first.leave())
	<-served
	node.client(t, "waits")
}

func TestAListOfDeniedAddressesIsWatchedAndABadOneIsNotUsed(t *testing.T) {
	t.Parallel()
	e := newEdge(t, fmt.Sprintf(`
listeners: {mqtt: {bind: 127.0.0.1:0, deny: [127.0.0.8], deny_file: blocked.txt, upstream: emqx}}
upstreams: {emqx: {endpoints: %s}}
`, endpoints(startBrokerWith(t, broker.Options{}).Addr())))
	var many strings.Builder
	for i, a := 0, netip.MustParseAddr("10.0.0.0"); i < 100_000; i, a = i+1, a.Next() {
		fmt.Fprintln(&many, a)
	}
	mustWrite(t, e.path("blocked.txt"), []byte(many.String()+"127.0.0.16/28\n"))
	e.launch()
	e.awaitReady()
	want := func(served ...string) {
		t.Helper()
		for _, peer := range []string{"127.0.0.8", "127.0.0.9", "127.0.0.17"} {
			if got, want := (visitor{peer: peer}).isServed(t, e.addr("mqtt")), strings.Contains(strings.Join(served, " ")+" ", peer+" "); got != want {
				t.Errorf("%s is served: %v, want %v", peer, got, want)
			}
		}
	}
	want("127.0.0.9")
	mustWrite(t, e.path("blocked.txt"), []byte("127.0.0.9\n"))
	e.awaitLog("changed list is in use", "blocked.txt")
	want("127.0.0.17")
	mustWrite(t, e.path("blocked.txt"), []byte("127.0.0.17\n127.0.0.300\n"))
	e.awaitLog("changed list cannot be used; the previous list stays in use", "listeners.mqtt.deny_file", "blocked.txt line 2", "or a CIDR range")
	want("127.0.0.17")
}

func TestClientsOfANodeThatIsDownReturnToAnother(t *testing.T) {
	t.Parallel()
	const clients = 10
	nodes, apis, port := twoNodes(t)
	sick, steady := nodes[0].address(), nodes[1].address()
	e := start(t, fmt.Sprintf(`
drain: {over: 1s}
listeners: {mqtt: {bind: 127.0.0.1:0, upstream: emqx}}
upstreams:
  emqx: {balance: round_robin, health: {active: {type: emqx, port: %d, %s}, on_down: close}, endpoints: %s}
`, port, frequentChecks, endpoints(sick, steady)))
	for i := range clients {
		dial311(t, "tcp://"+e.addr("mqtt"), fmt.Sprint("client-", i), func(o *paho3.ClientOptions) { o.SetAutoReconnect(true) })
	}
	share := func(address string, want int) {
		t.Helper()
		eventually(t, func() string {
			if n := e.endpoint("emqx", address).Connections; n != want {
				return fmt.Sprintf("%s has %d clients, want %d", address, n, want)
			}
			return ""
		})
	}
	share(sick, clients/2)
	apis[0].respond(stopped) // and its connections stay open
	share(sick, 0)
	share(steady, clients)
	e.awaitMetric(`mqedge_connections_closed_total{listener="mqtt",reason="endpoint_down"}`, clients/2)

	apis[1].respond(stopped) // whose clients can go nowhere until the other is back
	e.awaitState(steady, false, "check failed")
	apis[0].respond(running)
	e.awaitState(sick, true)
	share(sick, clients)
}

func TestImportedLimitsHaveTheSameEffectAsInHAProxy(t *testing.T) {
	t.Parallel()
	binary, dir, steady := testneed.Program(t, "haproxy"), t.TempDir(), startBrokerWith(t, broker.Options{})
	full, limited, marked, sick := deadAddress(t), deadAddress(t), deadAddress(t), deadAddress(t)
	conf, ready, blocked := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "haproxy.pid"), filepath.Join(dir, "blocked.lst")
	mustWrite(t, blocked, []byte("# some\n127.0.0.64/28\n"))
	mustWrite(t, conf, fmt.Appendf(nil, `global
  pidfile %[1]s
defaults
  mode tcp
  timeout connect 5s
  timeout client 1m
  timeout server 1m
listen full
  bind %[2]s
  maxconn 1
  server a %[3]s
listen limited
  bind %[4]s
  stick-table type ip size 1k store conn_cur
  tcp-request connection reject if { src -f %[5]s }
  tcp-request connection track-sc0 src
  tcp-request connection reject if { src_conn_cur gt 2 } !{ src 127.0.0.16/28 }
  server a %[3]s
listen marked
  bind %[6]s
  default-server check inter 1s fall 2 on-marked-down shutdown-sessions
  server sick %[7]s
  server steady %[3]s
`, ready, full, steady.Addr(), limited, blocked, marked, sick))
	compare := func(program string, node *fake) {
		t.Helper()
		oneLeavesForAnother(t, program, full)
		for peer, want := range map[string]int{"127.0.0.9": 2, "127.0.0.17": 5, "127.0.0.65": 0} {
			if got := servedTogether(t, peer, limited); got != want {
				t.Errorf("%s serves %d of 5 clients from %s, want %d", program, got, peer, want)
			}
		}
		var leave, stay []*device
		for i := range 4 {
			id := fmt.Sprintf("%s-%d", program, i)
			d := mustConnect(t, marked, nil, id)
			if slices.ContainsFunc(steady.Clients(), func(c broker.Client) bool { return c.ID == id }) {
				stay = append(stay, d)
			} else {
				leave = append(leave, d)
			}
		}
		if len(leave) != 2 {
			t.Fatalf("%s sent %d of 4 clients to one of two servers", program, len(leave))
		}
		node.Close() // it takes no more connections, but keeps those that it has
		for _, d := range leave {
			awaitClosed(t, d)
		}
		for _, d := range stay {
			must.Succeed(t, d.ping())
		}
		node.stop()
	}

	node := startFakeAt(t, sick, acknowledge)
	stop := runOther(t, exec.Command(binary, "-W", "-f", conf), ready)
	compare("haproxy", node)
	stop()
	config, stderr, code := run(t, "import", "haproxy", conf)
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	node = startFakeAt(t, sick, acknowledge)
	start(t, config+"\ndrain: {over: 1s}\n")
	compare("mqedge", node)
}

// oneLeavesForAnother connects two clients to an address that has room for one.
func oneLeavesForAnother(t testing.TB, program, address string) {
	t.Helper()
	first := mustConnect(t, address, nil, program+"-first")
	second, err := net.Dial("tcp", address)
	must.Succeed(t, err)
	defer second.Close()
	served := make(chan error, 1)
	go func() {
		_, err := introduce(second, program+"-second", 0)
		served <- err
	}()
	must.Succeed(t, first.ping())
	must.Succeed(t, first.leave())
	if err := <-served; err != nil {
		t.Errorf("%s does not let a client wait: %v", program, err)
	}
}

// servedTogether returns how many of five clients from an address are served at the same time.
func servedTogether(t testing.TB, peer, address string) int {
	t.Helper()
	served := 0
	for i := range 5 {
		c, err := (&net.Dialer{Timeout: patience(), LocalAddr: &net.TCPAddr{IP: net.ParseIP(peer)}}).Dial("tcp", address)
		if err != nil {
			continue // HAProxy may reset the connection at once
		}
		defer c.Close()
		if _, err := introduce(c, fmt.Sprintf("%s-%d", peer, i), 0); err == nil {
			served++
		}
	}
	return served
}

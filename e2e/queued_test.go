package e2e

import (
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestSoakSIGTERMAnswersClientsInTheAcceptQueue(t *testing.T) {
	t.Parallel()
	clients := soakSize(150, 1000)
	node := startFake(t, acknowledge)
	e := start(t, fmt.Sprintf(`
drain: {over: 1h, deadline: 2h}
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx, mqtt: {temporary_refusals: connack}} # tells an answer from a lost connection
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node.address())))
	addr := e.addr("mqtt")
	e.signal(syscall.SIGSTOP)
	waiting := queue(t, addr, clients)
	e.signal(syscall.SIGTERM)
	e.signal(syscall.SIGCONT)
	fates := storm(t, clients, func(i int) (fate, net.Conn) {
		defer waiting[i].Close()
		return fateOf(waiting[i], 4, fmt.Sprint("device-", i)), nil
	})
	if fates[served]+fates[rejected] != clients {
		t.Errorf("%v, want an answer for all %d", fates, clients)
	}
}

func TestSoakClientsInTheQueueOfARemovedListenerAreServed(t *testing.T) {
	t.Parallel()
	clients := soakSize(150, 1000)
	kept := fmt.Sprintf(`
upstreams:
  emqx: {endpoints: %s}
listeners:
  kept: {bind: "127.0.0.1:0", upstream: emqx}
`, endpoints(startFake(t, acknowledge).address()))
	e := start(t, kept+"  removed: {bind: \"127.0.0.2:0\", upstream: emqx}\n")
	addr := e.addr("removed")
	e.configure(kept)
	e.signal(syscall.SIGSTOP)
	waiting := queue(t, addr, clients)
	e.signal(syscall.SIGHUP)
	e.signal(syscall.SIGCONT)
	fates := storm(t, clients, func(i int) (fate, net.Conn) {
		defer waiting[i].Close()
		return fateOf(waiting[i], 4, fmt.Sprint("device-", i)), nil
	})
	if fates[served] != clients {
		t.Errorf("%v, want all %d served", fates, clients)
	}
}

// queue opens connections that the process, which is stopped, does not accept yet.
func queue(t *testing.T, addr string, clients int) []net.Conn {
	t.Helper()
	var waiting []net.Conn
	for range clients {
		c, err := dialer("127.0.0.1").Dial("tcp", addr)
		must.Succeed(t, err)
		waiting = append(waiting, c)
	}
	return waiting
}

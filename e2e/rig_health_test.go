package e2e

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testport"
)

// node is a broker that can refuse clients.
type node struct {
	*fake
	ill   atomic.Bool            // answers CONNECT with "server unavailable"
	asked atomic.Pointer[string] // the CONNECT of the latest probe, without its first bytes
}

func startNode(t testing.TB, address string) *node {
	t.Helper()
	n := &node{}
	n.fake = startRawFake(t, address, n.serve)
	return n
}

func (n *node) serve(c net.Conn) {
	r := bufio.NewReader(c)
	_, body, err := readPacket(r)
	if err != nil {
		return
	}
	if connect := string(body); strings.Contains(connect, "mqedge-probe-") {
		n.asked.Store(&connect)
	}
	code := byte(0)
	if n.ill.Load() {
		code = 3
	}
	_, err = c.Write([]byte{packetConnack, 2, 0, code})
	for err == nil && code == 0 {
		var kind byte
		if kind, _, err = readPacket(r); err == nil && kind == packetPingreq {
			_, err = c.Write([]byte{packetPingresp, 0})
		}
	}
}

// api is the HTTP API of an EMQX node.
type api struct {
	*http.Server
	answer atomic.Pointer[http.HandlerFunc]
}

func startAPI(t testing.TB, address string) *api {
	t.Helper()
	l := testport.ListenAt(t, address)
	a := &api{}
	a.Server = &http.Server{Addr: l.Addr().String(), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		(*a.answer.Load())(w, r)
	})}
	a.respond(running)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		a.Serve(l) // until Close
	}()
	t.Cleanup(func() {
		a.Close()
		<-ended
	})
	return a
}

func (a *api) respond(h http.HandlerFunc) { a.answer.Store(&h) }

// running is the answer to /status and to availability_check.
func running(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprint(w, "Node emqx@127.0.0.1 is started\nemqx is running")
}

func stopped(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Retry-After", "15")
	http.Error(w, "Node emqx@127.0.0.1 is stopped\nemqx is not_running", http.StatusServiceUnavailable)
}

// evacuating is the answer of a node that moves its clients to other nodes.
func evacuating(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, `{"code":"NODE_EVACUATING","message":"Node Evacuating"}`, http.StatusServiceUnavailable)
}

// twoNodes starts nodes with different IP addresses. Their APIs have the same port.
func twoNodes(t testing.TB) (nodes [2]*node, apis [2]*api, port int) {
	t.Helper()
	network := fmt.Sprintf("127.%d.%d.", 64+rand.IntN(32), rand.IntN(256)) // where no other test takes the port
	for i, host := range [2]string{network + "21", network + "22"} {
		nodes[i] = startNode(t, host+":0")
		apis[i] = startAPI(t, fmt.Sprintf("%s:%d", host, port))
		port = portOf(t, apis[i].Addr)
	}
	return nodes, apis, port
}

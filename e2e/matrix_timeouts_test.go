package e2e

import (
	"errors"
	"fmt"
	"net"
	"syscall"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
)

// shortTimeout can also end a step that should succeed on a busy host, so the tests repeat such steps.
const shortTimeout = "300ms"

// greetingTimeouts sets the timeouts for all that a client sends before it is served.
func (r *rig) greetingTimeouts(d string) string {
	if r.readsConnect() {
		return fmt.Sprintf("handshake_timeout: %s\nmqtt: {connect_timeout: %[1]s}", d)
	}
	return "handshake_timeout: " + d
}

func handshakeTimeout(r *rig) {
	r.start(setup{listener: r.greetingTimeouts(shortTimeout)})
	c, err := r.dialAs(alice)
	must.Succeed(r.t, err)
	slow := []net.Conn{c}
	for _, input := range r.halfOpen {
		slow = append(slow, r.send(alice, input))
	}
	for _, c := range slow {
		awaitClosed(r.t, c)
	}
	for name, count := range map[string]recordCounter{"the access log": r.accessLogged, "mqedge refused": r.refusalsListed} {
		eventually(r.t, func() string {
			n := count("", "tls_timeout") + count("", "connect_timeout") + count("", "client_timeout")
			if n < len(slow) {
				return fmt.Sprintf("%s has %d of %d timeouts; the access log:\n%s", name, n, len(slow), r.stdout.String())
			}
			return ""
		})
	}
}

func idleTimeout(r *rig) {
	r.start(setup{listener: "idle_timeout: " + shortTimeout})
	r.awaitServed(alice, reply)
	r.awaitActive("front", 0)
}

// bodyTimeout stalls a request body at the client, a response body at the application, and a response body at the client.
func bodyTimeout(r *rig) {
	r.start(setup{listener: "idle_timeout: " + shortTimeout})
	eventually(r.t, func() string {
		if _, err := r.try(alice, upload); !errors.Is(err, refusal("status 408")) {
			return fmt.Sprintf("a stalled request body got %v, want status 408", err)
		}
		return ""
	})
	r.awaitServed(alice, hold)
	r.awaitServed(alice, flood)
	eventually(r.t, func() string {
		if n := r.app.active.Load(); n > 0 {
			return fmt.Sprintf("%d stalled requests are in progress at the application", n)
		}
		return ""
	})
	r.awaitActive("front", 0)
}

// endpointTimeout uses an endpoint that accepts connections and sends nothing.
func endpointTimeout(r *rig) {
	timeouts := "connect_timeout: " + shortTimeout
	switch r.key {
	case "mqtt", "mqtt_ws":
		timeouts += "\nconnack_timeout: " + shortTimeout
	case "http":
		timeouts += "\nresponse_timeout: " + shortTimeout
	}
	r.start(setup{endpoint: startRawFake(r.t, "127.0.0.1:0", swallow).address(), upstream: timeouts})
	r.timeout /= 2 // below the defaults
	if _, err := r.try(alice, reply); err == nil || isTimeout(err) {
		r.t.Errorf("the client got %v, want a refusal", err)
	}
}

// shutdownOrder checks that gRPC is served, on new connections too, until all other clients are gone, and that hooks which were
// acknowledged early are delivered before the end.
func shutdownOrder(r *rig) {
	hooks := startGate(r.t, "client.connected")
	s := setup{top: "drain: {over: 1h, deadline: 1h}", hooks: hooks.provider}
	if r.key == "grpc" {
		s.devices = startFake(r.t, acknowledge)
	}
	r.start(s)
	hookAddr, secure := r.addr("hooks"), insecure.NewCredentials()
	if r.way == viaAuto {
		hookAddr, secure = r.front, credentials.NewTLS(r.pki.trusting())
	}
	var caller *peer
	connectClient := func() (net.Conn, error) { return r.try(alice, hold) }
	if r.key == "grpc" { // MQTT clients are the others
		caller = r.mustServe(alice, reply)
		addr, config := r.front, r.pki.trusting()
		if r.way != viaAuto {
			addr, config = r.addr("devices"), nil
		}
		connectClient = func() (net.Conn, error) { return connect(addr, config, "device") }
	}
	var clients []net.Conn
	for range 3 { // the drain may close the first one at once
		c, err := connectClient()
		must.Succeed(r.t, err)
		r.t.Cleanup(func() { c.Close() })
		clients = append(clients, c)
	}
	node := startEMQX(r.t, hookAddr, "emqx@10.0.0.1", secure)
	_, err := node.load()
	must.Succeed(r.t, err)

	r.signal(syscall.SIGTERM)
	eventually(r.t, func() string {
		c, err := connectClient()
		if err != nil {
			return ""
		}
		c.Close()
		return "new clients are served after SIGTERM"
	})
	late := startEMQX(r.t, hookAddr, "emqx@10.0.0.1", secure)
	for _, n := range []*emqx{node, late} {
		if err := n.notify("OnClientConnected", "device"); err != nil {
			r.t.Fatalf("a hook failed while clients were connected: %v", err)
		}
		n.conn.Close()
	}
	if caller != nil {
		must.Succeed(r.t, caller.ask(reply))
		caller.Close()
		r.mustServe(bob, reply).Close()
	}

	for _, c := range clients {
		c.Close()
	}
	r.awaitActive("front", 0)
	close(hooks.open)
	if code := r.exit(); code != 0 {
		r.t.Errorf("exit code %d", code)
	}
	if got := deliveries("device", hooks.provider); len(got) < 2 {
		r.t.Errorf("the hook server received %q of two acknowledged hooks", got)
	}
}

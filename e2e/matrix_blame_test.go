package e2e

import (
	"fmt"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/mqedge/mqedge/internal/heldport"
	"github.com/mqedge/mqedge/internal/test/must"
)

// allergic is an endpoint that drops one client without a response, wherever the protocol first shows who that is.
type allergic struct {
	*application
	dropped atomic.Int64
}

// serveAllergic starts such an endpoint. It answers probes.
func (r *rig) serveAllergic(address, client string) *allergic {
	a := new(allergic)
	drops := func(from string) bool {
		if from == client {
			a.dropped.Add(1)
		}
		return from == client
	}
	p := r.protocol
	p.serve = func(app *application, l net.Listener) {
		if !p.forwardsFields() {
			r.serve(app, filteredListener{l, drops})
			return
		}
		serveHandler(l, func(_ http.ResponseWriter, request *http.Request) {
			if drops(request.Header.Get("X-Client")) {
				panic(http.ErrAbortHandler)
			}
		})
	}
	a.application = serveApplication(r.t, must.Value(heldport.Listen(address))(r.t), p)
	return a
}

// filteredListener closes the connections that drops selects by the address in their PROXY header.
type filteredListener struct {
	net.Listener
	drops func(ip string) bool
}

func (l filteredListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil || !l.drops(ipOf(c.RemoteAddr().String())) {
			return c, err
		}
		c.Close()
	}
}

// oneClientEjectsNoEndpoint has the strictest passive health, and an endpoint that fails one client again and again.
func oneClientEjectsNoEndpoint(r *rig) {
	r.startApplication()
	// The second endpoint needs the application's port, because websocket_port is the same for all endpoints. Its IP address is derived
	// from that port, so that no parallel test listens there.
	port := portOf(r.t, r.app.Addr().String())
	ip := fmt.Sprintf("127.6.%d.%d", port/256, port%256)
	address := fmt.Sprint(ip, ":", port)
	node := r.serveAllergic(address, alice)
	if r.way == viaAuto && r.name == "mqtt_ws" {
		// With websocket_port, the endpoint's own address is its MQTT port, and mqedge probes that one.
		mqttPort := must.Value(heldport.Listen(ip + ":0"))(r.t)
		serveApplication(r.t, mqttPort, protocol{serve: (*application).serveMQTT})
		address = mqttPort.Addr().String()
	}
	s := setup{preferred: address, upstream: "balance: round_robin\nhealth: {passive: {max_fails: 1, fail_timeout: 1h}}"}
	if r.forwardsFields() {
		s.listener = "request_headers: {X-Client: $remote_addr}"
	} else {
		s.upstream += "\nsend_proxy: v2"
	}
	r.start(s)
	eventually(r.t, func() string {
		if p, err := r.try(alice, reply); err == nil {
			p.Close()
		}
		if e := r.endpoint("app", address); e.Ejected {
			r.t.Fatalf("one client has ejected the endpoint: %+v", e)
		}
		if n := node.dropped.Load(); n < 8 {
			return fmt.Sprintf("the endpoint has dropped the client only %d times", n)
		}
		return ""
	})
}

package e2e

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func sourceAddresses(r *rig) {
	const source = "127.5.0.1"
	r.start(setup{upstream: "source_addresses: [" + source + "]\nhealth: {active: {type: tcp, interval: 200ms, timeout: 20s, fall: 100}}"})
	r.awaitServed(alice, reply)
	served := len(r.app.connections())
	eventually(r.t, func() string {
		if len(r.app.connections()) == served {
			return "no health check has come"
		}
		return ""
	})
	for _, c := range r.app.connections() {
		if from := ipOf(c.RemoteAddr().String()); from != source {
			r.t.Fatalf("a client or a health check came from %s, want %s", from, source)
		}
	}
}

// remoteIsNotLocalhost checks that a broker on this host does not see a remote client as 127.0.0.1, whereas other services still do.
func remoteIsNotLocalhost(r *rig) {
	remote := "127.0.0.2" // Another mqedge on this host passes on its remote clients from there.
	if r.way == viaBalancer {
		remote = "198.51.100.7"
	}
	s, want := setup{}, "127.0.0.2"
	switch {
	case r.requests:
		want = "127.0.0.1"
	case r.key == "tcp": // The check shows that the endpoint is a broker.
		s.upstream = "health: {active: {type: mqtt, timeout: 20s, fall: 100}}"
	}
	r.start(s)
	clientsFrom := func(source string) (n int) {
		for _, seen := range r.app.sightings() {
			if seen.source == source {
				n++
			}
		}
		return n
	}
	r.awaitServed(alice, reply)
	if n := clientsFrom("127.0.0.2"); n != 0 {
		r.t.Errorf("%d local clients or health checks came from 127.0.0.2", n)
	}
	before := clientsFrom(want)
	r.mustServe(remote, reply)
	if clientsFrom(want) == before {
		r.t.Errorf("the remote client did not come from %s: %v", want, r.app.sightings())
	}
}

// dnsOutage runs on a host of its own, whose name server stops knowing the name of the endpoint.
func dnsOutage(r *rig) {
	r.host = newInternet(r.t, r.name+"-"+string(r.way), 1).hosts[0]
	mustWrite(r.t, filepath.Join(r.host.etc(), "resolv.conf"), []byte("nameserver 127.0.0.1\n"))
	var socket net.PacketConn
	must.Succeed(r.t, r.host.do(func() (err error) {
		socket, err = net.ListenPacket("udp", "127.0.0.1:53")
		return err
	}))
	names := serveNames(r.t, socket)
	names.set("127.0.0.1")
	r.startApplication()
	r.start(setup{
		endpoint: fmt.Sprint("app.test:", portOf(r.t, r.app.Addr().String())),
		upstream: "health: {passive: {max_fails: 0}}",
		prepare: func(e *edge) {
			e.cmd.Env = append(e.cmd.Env, "GODEBUG=netdns=go") // the C library may ask a daemon outside of the namespace
			r.host.adopt(e)
		},
	})
	r.mustServe(alice, reply).Close()

	names.set()
	eventually(r.t, func() string {
		r.app.disconnect() // so that each client needs a new connection to the endpoint
		r.awaitServed(alice, reply).Close()
		if !strings.Contains(r.stderr.String(), "cannot be resolved") {
			return "the log does not report the outage"
		}
		return ""
	})
	r.app.disconnect()
	r.awaitServed(alice, reply)
}

// silentEndpoint has a connect_timeout that no client would wait for.
func silentEndpoint(r *rig) {
	r.startApplication()
	silent := testport.Silent(r.t, fmt.Sprint("127.6.0.1:", portOf(r.t, r.app.Addr().String()))) // websocket_port is the same for all endpoints
	r.start(setup{preferred: silent, upstream: "connect_timeout: 1h\ntcp: {user_timeout: 1h}"})
	r.mustServe(alice, reply)
	r.mustServe(bob, reply)
	if e := r.endpoint("app", silent); e.Failures != 0 {
		r.t.Errorf("the silence counts as a failure: %+v", e)
	}
}

// readiness begins without the application, which then starts and stops.
func readiness(r *rig) {
	address := testport.Reserve(r.t)
	r.start(setup{endpoint: address})
	r.awaitUnreached(address)

	l := testport.ListenAt(r.t, address)
	r.app = serveApplication(r.t, l, r.protocol)
	r.awaitReadyz()

	l.Close()
	eventually(r.t, func() string {
		r.app.disconnect()
		if p, err := r.try(alice, reply); err == nil {
			p.Close()
			return "clients are still served"
		}
		return ""
	})
	r.mustBeReady("after the application has stopped")
}

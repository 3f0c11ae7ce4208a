package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/mqedge/mqedge/internal/test/must"
)

func allowAndDeny(r *rig) {
	r.start(setup{listener: "allow: [127.1.0.0/16]\ndeny: [" + bob + "]"})
	p := r.mustServe(alice, reply)
	r.mustRefuse(bob, r.denied)
	r.mustRefuse(outsider, r.denied)

	if r.fields { // only the load balancer can name another client
		if c, err := r.dialFrom(bob); err == nil {
			if forger, err := r.talkOver(c, http.Header{"X-Forwarded-For": {alice}}); err == nil && forger.ask(reply) == nil {
				r.t.Error("a denied client was served after it named another one")
			}
		}
	}
	if r.forwarded() && r.requests { // one connection carries the requests of different clients
		p.header.Set("X-Forwarded-For", alice+", "+bob) // the first address is the client's own claim
		r.wantStatus(p.ask(reply), r.denied)
		p.header.Set("X-Forwarded-For", carol)
		must.Succeed(r.t, p.ask(reply))
	}
}

func denyAfterReload(r *rig) {
	r.start(setup{listener: "deny: [" + bob + "]"})
	r.mustServe(alice, reply)
	r.reload(r.config(setup{listener: "deny: [" + alice + "]"}))
	r.mustRefuse(alice, r.denied)
	r.mustServe(bob, reply)
}

func denyOnOpenConnections(r *rig) {
	r.start(setup{})
	denied, other := r.mustServe(alice, reply), r.mustServe(bob, reply)
	r.reload(r.config(setup{listener: "deny: [" + alice + "]"}))
	r.wantStatus(denied.ask(reply), r.denied)
	must.Succeed(r.t, other.ask(reply))
	r.awaitRecord(r.accessLogged, alice, "denied", 1)
	r.awaitRecord(r.refusalsListed, alice, "denied", 1)
}

func blockedNetwork(r *rig) {
	r.start(setup{})
	blocked, other := r.mustServe(alice, reply), r.mustServe(bob, reply)
	r.command("kick", "--address", alice, "--for", "1h", "--yes")
	eventually(r.t, func() string {
		if blocked.ask(reply) == nil {
			return "the blocked client is still served"
		}
		return ""
	})
	r.mustRefuse(alice, r.denied)
	must.Succeed(r.t, other.ask(reply))
	r.command("kick", "--address", alice, "--undo")
	r.mustServe(alice, reply)
}

func routesRefuse(r *rig) {
	s := setup{routes: "{source: [" + bob + "], refuse: true}"}
	r.start(s)
	r.mustServe(alice, reply)
	r.mustRefuse(bob, r.noRoute)
	if !r.requests {
		return
	}
	s.routes = "{path: [" + servicePath + string(hold) + "], refuse: true}"
	r.reload(r.config(s))
	p := r.mustServe(alice, reply)
	r.wantStatus(p.ask(hold), r.noRoute)
	must.Succeed(r.t, p.ask(reply))
	r.awaitRecord(r.accessLogged, alice, "no_route", 1)
	r.awaitRecord(r.refusalsListed, alice, "no_route", 1)
}

func (r *rig) wantStatus(err error, want refusal) {
	r.t.Helper()
	if !errors.Is(err, want) {
		r.t.Fatalf("a request on an open connection got %v, want %s", err, want)
	}
}

func forwardedIdentity(r *rig) {
	var s setup
	if r.key != "grpc" { // calls share the connections to their endpoints
		s.upstream = "send_proxy: v2"
	}
	r.start(s)
	check := func(client string, trusted bool) sighting {
		r.t.Helper()
		all := r.app.sightings()
		last := all[len(all)-1]
		if s.upstream != "" && last.source != client {
			r.t.Errorf("the PROXY header names %s, want %s", last.source, client)
		}
		want := client
		if !r.forwardsFields() || r.key == "grpc" && !trusted {
			want = ""
		}
		if got, _, _ := strings.Cut(last.header.Get("X-Forwarded-For"), ","); got != want {
			r.t.Errorf("X-Forwarded-For begins with %q, want %q", got, want)
		}
		return last
	}
	r.mustServe(alice, reply)
	check(alice, r.forwarded())

	const forged = "198.51.100.7"
	c, err := r.dialFrom(bob)
	must.Succeed(r.t, err)
	if !r.fields {
		must.Succeed(r.t, writeProxyHeader(c, forged))
		if _, err := r.talkOver(c, nil); err == nil {
			r.t.Error("a client was served after a PROXY header of its own")
		}
		return
	}
	header := http.Header{"Forwarded": {"for=" + forged}}
	for _, name := range []string{"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Forwarded-Port", "X-Forwarded-User", "X-Real-IP", "X-Real-Port"} {
		header.Set(name, forged)
	}
	p, err := r.talkOver(c, header)
	must.Succeed(r.t, err)
	must.Succeed(r.t, p.ask(reply))
	for name, values := range check(bob, false).header {
		if strings.Contains(fmt.Sprint(values), forged) {
			r.t.Errorf("the client's %s reached the application", name)
		}
	}
}

// certificateIdentity checks that a certificate stands for a client, unless it belongs to a load balancer that forwards for others.
func certificateIdentity(r *rig) {
	r.start(setup{routes: "{client_cn: [marked], refuse: true}"})
	r.showCertificate("other")
	r.mustServe(alice, reply)
	r.showCertificate("marked")
	if r.forwarded() {
		r.mustServe(alice, reply)
	} else {
		r.mustRefuse(alice, r.noRoute)
	}
}

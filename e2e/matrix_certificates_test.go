package e2e

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// chosenIdentity checks that routes get the field of tls.identity, also from a resumed session, and that a client without it is refused.
func chosenIdentity(r *rig) {
	hash := sha256.Sum256(r.showCertificate("device").leaf(r.t).Raw)
	r.start(setup{tls: "identity: sha256", routes: fmt.Sprintf(`{client_cn: ["%x"], source: [%s], refuse: true}`, hash, bob)})
	if r.forwarded() { // The certificate is the load balancer's.
		r.mustRefuse(alice, r.denied)
		r.awaitRecord(r.accessLogged, alice, "no_identity", 1)
		return
	}
	r.tls.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	r.mustServe(alice, reply)
	if !r.mustServe(alice, reply).ConnectionState().DidResume {
		r.t.Error("the session was not resumed")
	}
	r.mustRefuse(bob, r.noRoute)

	r.tls.ClientSessionCache, r.tls.GetClientCertificate = nil, nil
	r.mustRefuse(carol, r.denied)
	r.awaitRecord(r.accessLogged, carol, "no_identity", 1)
}

// revocationClosesConnections checks that a changed CRL ends a resumed connection whose response has stalled, and no other.
func revocationClosesConnections(r *rig) {
	crl := filepath.Join(r.pki.dir, "crl.pem")
	r.pki.crl(crl)
	r.start(setup{tls: fmt.Sprintf("client_crl_file: %q", crl)})
	r.showCertificate("good")
	good := r.mustServe(alice, reply)

	serial := r.showCertificate("lost").leaf(r.t).SerialNumber
	r.tls.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	full, resumed := r.mustServe(bob, reply), r.mustServe(bob, hold)
	if !resumed.ConnectionState().DidResume {
		r.t.Error("the session was not resumed")
	}
	r.pki.crl(crl, serial)
	r.awaitMetric(`mqedge_connections_closed_total{listener="front",reason="certificate_revoked"}`, 2)
	if full.ask(reply) == nil {
		r.t.Error("the revoked client is still served")
	}
	must.Succeed(r.t, good.ask(reply))
}

// stricterTLS checks that changed rules for certificates end the requests and calls of open connections. All other clients stay, and are counted.
func stricterTLS(r *rig) {
	r.start(setup{})
	config, refusals := r.config(setup{}), map[string]int{}
	for _, change := range []struct {
		old, new, reason, cause string
		certificate             bool
	}{
		{"client_auth: request", "client_auth: require", "tls_outdated", "tls.client_auth now requires", false},
		{"client_auth: request", "client_auth: request, identity: cn", "no_identity", "tls.identity now requires", false},
		{r.pki.file(), newAuthority(r.t).file(), "tls_outdated", "no longer in tls.client_ca_file", true},
	} {
		if change.reason == "no_identity" && r.way == viaBalancer { // The identity is not in the load balancer's connection.
			continue
		}
		if change.certificate {
			r.showCertificate("device")
		}
		client := r.mustServe(alice, reply)
		r.configure(strings.Replace(config, change.old, change.new, 1))
		_, warnings, _ := run(r.t, "reload", "--admin", r.admin)
		counted := strings.Count(warnings, "would no longer admit 1 connected client") == 1 && strings.Contains(warnings, change.cause)
		if counted == (r.key == "http") {
			r.t.Errorf("%s: the reload says %q", change.new, warnings)
		}
		if r.requests {
			r.wantStatus(client.ask(reply), r.denied)
			refusals[change.reason]++
			r.awaitRecord(r.accessLogged, alice, change.reason, refusals[change.reason])
		} else {
			r.awaitProblem("clients_outdated", change.cause)
			must.Succeed(r.t, client.ask(reply))
			client.Close()
		}
		r.awaitActive("front", 0)
		r.reload(config)
	}
	if r.requests && r.way != viaBalancer {
		client := r.mustServe(alice, reply)
		r.reload(r.config(setup{tls: "identity: san_uri"}))
		must.Succeed(r.t, client.ask(reply)) // Only the next handshake can show that the certificate has no such field.
		r.awaitActive("front", 0)
	}
}

// goRecordLayer is a row of the protocol matrix.
func goRecordLayer(r *rig) {
	r.start(setup{tls: goRecords})
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		r.tls.MaxVersion = version
		must.Succeed(r.t, r.mustServe(alice, reply).ask(reply))
	}
}

func TestLongRevocationClosesConnectionsOfEveryProtocolAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	for _, p := range protocols() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, column{p, direct})
			crl := filepath.Join(r.pki.dir, "crl.pem")
			r.pki.crl(crl)
			r.startApplication()
			e := startUpgradable(t, r.config(setup{top: "drain: {over: 1h, deadline: 2h}", tls: fmt.Sprintf("client_crl_file: %q", crl)}))
			r.edge, r.front = e.edge, e.addr("front")
			serial, stays := r.showCertificate("lost").leaf(t).SerialNumber, p.key == "http"
			action := reply
			if stays { // HTTP connections do not move. The response keeps this one in the previous process.
				action = hold
			}
			client := r.mustServe(alice, action)
			e.upgrade()
			if !stays {
				e.exit() // of the previous process
				must.Succeed(t, client.ask(reply))
			}

			r.pki.crl(crl, serial)
			e.awaitLog("connections with revoked certificates closed")
			if stays {
				e.exit()
			} else {
				e.awaitActive("front", 0)
			}
		})
	}
}

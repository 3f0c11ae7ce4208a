package e2e

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestOnlyClientsWithAValidCertificateAreAcceptedAndTheBrokerGetsTheirNames(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startBroker(t)
	good := pki.issue("good", ca.Leaf{CommonName: "device-\x01\n7", Client: true})
	revoked := pki.issue("revoked", ca.Leaf{CommonName: "device-8", Client: true})
	foreign := newAuthority(t).issue("foreign", ca.Leaf{CommonName: "device-7", Client: true})
	crl := filepath.Join(pki.dir, "crl.pem")
	pki.crl(crl, revoked.leaf(t).SerialNumber)
	e := start(t, fmt.Sprintf(mutualTLS, pki.server().yaml(), "require", pki.file(), crl, endpoints(node.Addr())))

	refusals := 0
	for name, shown := range map[string][]keyPair{"without": nil, "revoked": {revoked}, "foreign": {foreign}} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			config := pki.trusting(shown...)
			config.MaxVersion = version
			if d, err := connect(e.addr("mqtts"), config, name); err == nil {
				d.Close()
				t.Errorf("a client with certificate %q was accepted over %s", name, tls.VersionName(version))
			}
			refusals++
		}
	}
	e.awaitMetric(`mqedge_connections_refused_total{listener="mqtts",reason="tls_failed"}`, float64(refusals))
	if node.total() != 0 || len(node.refused) != 0 {
		t.Error("refused clients reached the broker")
	}

	d := mustConnect(t, e.addr("mqtts"), pki.trusting(good), "with")
	if got := node.client(t, "with").TLVs; got.CN != "device-7" || got.Verify != 0 || !got.SSL {
		t.Errorf("the broker got %+v", got)
	}
	must.Succeed(t, d.leave())
	if line := e.awaitAccess("mqtt_client_id", "with"); line["ssl_client_s_dn_cn"] != "device-\x01\n7" {
		t.Errorf("access log: %v", line)
	}
}

func TestARequestedCertificateIsOptionalButMustBeValid(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startBroker(t)
	good := pki.issue("good", ca.Leaf{CommonName: "device-7", Client: true})
	foreign := newAuthority(t).issue("foreign", ca.Leaf{CommonName: "device-7", Client: true})
	e := start(t, fmt.Sprintf(mutualTLS, pki.server().yaml(), "request", pki.file(), "", endpoints(node.Addr())))

	mustConnect(t, e.addr("mqtts"), pki.trusting(good), "with")
	mustConnect(t, e.addr("mqtts"), pki.trusting(), "without")
	if got := node.client(t, "with").TLVs; got.CN != "device-7" || got.Verify != 0 {
		t.Errorf("with a certificate the broker got %+v", got)
	}
	if got := node.client(t, "without").TLVs; got.CN != "" || got.Verify == 0 || !got.SSL {
		t.Errorf("without a certificate the broker got %+v", got)
	}
	if _, err := connect(e.addr("mqtts"), pki.trusting(foreign), "foreign"); err == nil {
		t.Error("a certificate of another CA was accepted")
	}
}

func TestANewRevocationListAppliesToOpenConnectionsAndResumedSessions(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startBroker(t)
	stolen := pki.issue("stolen", ca.Leaf{CommonName: "stolen", Client: true})
	crl := filepath.Join(pki.dir, "crl.pem")
	pki.crl(crl)
	e := start(t, fmt.Sprintf(mutualTLS, pki.server().yaml(), "require", pki.file(), crl, endpoints(node.Addr())))

	config := pki.trusting(stolen)
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	d := mustConnect(t, e.addr("mqtts"), config, "stolen")

	pki.crl(crl, stolen.leaf(t).SerialNumber)
	e.awaitLog("changed TLS files are in use")
	if _, err := connect(e.addr("mqtts"), config, "stolen-again"); err == nil {
		t.Error("a revoked client was accepted with its session ticket")
	}
	e.awaitMetric(`mqedge_connections_closed_total{listener="mqtts",reason="certificate_revoked"}`, 1)
	if d.ping() == nil {
		t.Error("a revoked client kept its connection")
	}
}

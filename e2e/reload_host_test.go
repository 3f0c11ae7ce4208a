package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// failedReload replaces the configuration, expects its reload to fail, and returns what the status says about that.
func (e *edge) failedReload(config string) string {
	e.t.Helper()
	e.configure(config)
	if e.hup() {
		e.t.Fatalf("the reload has succeeded:\n%s", config)
	}
	_, status, _ := e.request("GET", "/api/v1/status", "")
	return status
}

func TestACertificateIsRenewedWhileTheDNSIsDownAndEveryAddressIsAbsent(t *testing.T) {
	t.Parallel()
	h := newInternet(t, "renewal", 1).hosts[0]
	h.resolve("10.77.0.1 edge.test\n10.78.0.1 emqx.test\n")
	serveFake(t, h.listen("10.78.0.1:1883"), acknowledge)
	const config = `
gossip: {bind: "10.77.0.1:7946", advertise: edge.test, join: ["edge.test:7946"], key_file: gossip.key}
listeners:
  mqtt: {bind: "10.78.0.1:8883", upstream: emqx, tls: {certificates: [{cert_file: NAME.pem, key_file: NAME.key}]}}
upstreams:
  emqx: {endpoints: ["emqx.test:1883"], source_addresses: [10.78.0.1]}
`
	e := newEdge(t, strings.ReplaceAll(config, "NAME", "expiring"))
	mustWrite(t, e.path("gossip.key"), []byte(strings.Repeat("A", 43)+"="))
	for _, name := range []string{"expiring", "renewed"} {
		cert, key := testcert.PEM(t, testcert.NewCA(t), ca.Leaf{DNSNames: []string{name + ".test"}})
		mustWrite(t, e.path(name+".pem"), cert)
		mustWrite(t, e.path(name+".key"), key)
	}
	h.adopt(e)
	e.launch()
	e.awaitReady()

	h.resolve("")
	h.of.ip("-n", h.namespace, "address", "flush", "dev", "gossip")
	h.of.ip("-n", h.namespace, "address", "flush", "dev", "data")
	renewed := strings.ReplaceAll(config, "NAME", "renewed")
	e.reload(renewed)
	if _, certificates, _ := e.request("GET", "/api/v1/certificates", ""); !strings.Contains(certificates, "renewed.test") {
		t.Errorf("the certificates are %s", certificates)
	}

	for key, change := range map[string]*strings.Replacer{
		"upstreams.emqx.source_addresses": strings.NewReplacer("[10.78.0.1]", "[10.78.0.1, 10.78.0.9]"),
		"gossip.allow":                    strings.NewReplacer("advertise: edge.test", "advertise: 10.77.0.1, allow: [10.1.0.0/16]"),
	} {
		if status := e.failedReload(change.Replace(renewed)); !strings.Contains(status, key) {
			t.Errorf("the status does not name %s: %s", key, status)
		}
	}
}

func TestAReloadRefusesToEndFreebindWhileTheAddressIsAbsent(t *testing.T) {
	t.Parallel()
	h, config := newStandby(t, "freebind-ends")
	const bind = `192.0.2.10:1883, 0.0.0.0:1884`
	e := newEdge(t, config(bind, true))
	h.adopt(e)
	e.launch()
	e.awaitReady()
	if status := e.failedReload(config(bind, false)); !strings.Contains(status, "listeners.mqtt.freebind: true") {
		t.Errorf("the status lacks the remedy: %s", status)
	}
	h.of.ip("-n", h.namespace, "address", "add", "192.0.2.10/32", "dev", "lo")
	e.reload(config(bind, false))
	h.awaitServed("192.0.2.10:1883")
}

func TestAReloadAndAnUpgradeGoOnWaitingForAnAddressThatWasTakenAtTheStart(t *testing.T) {
	t.Parallel()
	takenAddressStaysAwaited(t, mqedge, mqedge)
}

func TestCompatAnotherVersionGoesOnWaitingForATakenAddress(t *testing.T) {
	asUpgradeAndRollback(t, takenAddressStaysAwaited)
}

func takenAddressStaysAwaited(t *testing.T, first, second string) {
	node := startFake(t, acknowledge)
	awaited, alsoTaken := testport.Listen(t), testport.Listen(t)
	config := func(name, bind string) string {
		return fmt.Sprintf("listeners:\n  free: {bind: 127.0.0.1:0, upstream: emqx}\n  %s: {bind: [%s], upstream: emqx}\nupstreams: {emqx: {endpoints: %s}}\n",
			name, bind, endpoints(node.address()))
	}
	e := startUpgradableWith(t, first, config("taken", awaited.Addr().String()))

	e.reload(config("renamed", awaited.Addr().String()))
	status := e.failedReload(config("renamed", awaited.Addr().String()+", "+alsoTaken.Addr().String()))
	if !strings.Contains(status, "cannot listen on "+alsoTaken.Addr().String()) {
		t.Errorf("the status does not name the new address: %s", status)
	}

	e.configure(config("upgraded", awaited.Addr().String()))
	e.install(second)
	e.upgrade()
	awaited.Close()
	e.awaitLog("address has become free", "listeners.upgraded.bind")
	mustConnect(t, awaited.Addr().String(), nil, "client")
}

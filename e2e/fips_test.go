package e2e

import (
	"crypto/sha1"
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// fipsOnly makes Go panic in every use of SHA-1 that is not exempted.
const fipsOnly = "GODEBUG=fips140=only"

func TestWebSocketsWorkInFIPSOnlyMode(t *testing.T) {
	t.Parallel()
	e := startEveryWebSocketListener(t, fipsOnly)
	for _, listener := range []string{"mqtt_ws", "terminate", "auto", "http"} {
		if (sloppyClient{}).login(t, e.addr(listener), "open.example") == "" {
			t.Errorf("%s: the client was not served", listener)
		}
	}
}

func TestAClientsFingerprintIsLoggedInFIPSOnlyMode(t *testing.T) {
	t.Parallel()
	pki, leaf := newAuthority(t), issued("device")
	leaf.Client = true
	device := pki.issue("device", leaf)
	e := newEdge(t, fmt.Sprintf(`
access_log: {path: access.log, format: $ssl_client_fingerprint}
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s], client_auth: require, client_ca_file: %q}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), pki.file(), endpoints(startFake(t, acknowledge).address())))
	e.cmd.Env = append(e.cmd.Env, fipsOnly)
	e.launch()
	e.awaitReady()
	must.Succeed(t, mustConnect(t, e.addr("mqtts"), pki.trusting(device), "device").leave())
	if got, want := awaitText(t, e.path("access.log")), fmt.Sprintf("%x\n", sha1.Sum(device.leaf(t).Raw)); got != want {
		t.Errorf("access log = %q, want %q", got, want)
	}
}

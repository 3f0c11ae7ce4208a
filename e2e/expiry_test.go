package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestAnExpiredIntermediateIsNamedByEveryCommand(t *testing.T) {
	t.Parallel()
	root, key := testcert.NewCA(t), testcert.NewKey(t)
	issuer := testcert.SignCA(t, root, x509.Certificate{Subject: pkix.Name{CommonName: "issuer"}, NotAfter: time.Now().Add(-time.Hour)})
	leaf := testcert.Sign(t, issuer, x509.Certificate{DNSNames: []string{"edge.example"}}, key.Public())
	chain := filepath.Join(t.TempDir(), "chain.pem")
	must.Succeed(t, os.WriteFile(chain, slices.Concat(testcert.Encode(leaf), issuer.PEM(), testcert.EncodeKey(t, key)), 0o600))
	e := start(t, fmt.Sprintf(`
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, keyPair{cert: chain, key: chain}.yaml(), endpoints(startBroker(t).Addr())))

	if tls.Client(dial(t, e.addr("mqtts")), &tls.Config{RootCAs: testcert.Pool(root), ServerName: "edge.example"}).Handshake() == nil {
		t.Fatal("the client accepted the chain")
	}
	prints := func(text, command string) bool {
		return strings.Contains(strings.Join(strings.Fields(e.command(command)), " "), text)
	}
	named := "the CA certificate CN=issuer in " + chain + " expired on"
	testwait.Until(t, "refused names the intermediate", func() bool { return prints(named, "refused") })
	if out, _ := runInit(t, t.TempDir(), "127.0.0.1", "--offline", "--cert", chain, "--key", chain); !strings.Contains(out, named) {
		t.Errorf("init says: %s", out)
	}
	if !prints("EXPIRED", "status") {
		t.Error("the status does not show the end of the chain")
	}
	if left := e.metrics()[fmt.Sprintf(`mqedge_tls_expiry_seconds{file=%q,kind="intermediate"}`, chain)]; left > -3600 {
		t.Errorf("the intermediate expires in %v s", left)
	}
	e.awaitMetric(`mqedge_problems{kind="certificate_urgent",severity="critical"}`, 1)
	e.awaitMetric(fmt.Sprintf(`mqedge_certificate_urgency{certificate=%q}`, chain), 2)
}

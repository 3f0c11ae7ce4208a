package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// withOpenSSL issues a certificate with options of openssl x509 that package ca does not have.
func (a *authority) withOpenSSL(name string, options ...string) keyPair {
	a.t.Helper()
	openssl := testneed.Program(a.t, "openssl")
	pair, request := keyPair{filepath.Join(a.dir, name+".pem"), filepath.Join(a.dir, name+"-key.pem")}, filepath.Join(a.dir, name+".csr")
	der, err := x509.MarshalPKCS8PrivateKey(a.ca.Key)
	must.Succeed(a.t, err)
	key := filepath.Join(a.dir, "ca-key.pem")
	mustWrite(a.t, key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	for _, args := range [][]string{
		{"req", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=" + name, "-keyout", pair.key, "-out", request},
		append([]string{"x509", "-req", "-in", request, "-CA", a.file(), "-CAkey", key, "-days", "1", "-out", pair.cert}, options...),
	} {
		if out, err := exec.Command(openssl, args...).CombinedOutput(); err != nil {
			a.t.Fatalf("openssl %v: %v\n%s", args, err, out)
		}
	}
	return pair
}

func TestLegacyServesOldDevicesAndShowsThatInStatus(t *testing.T) {
	t.Parallel()
	testneed.Program(t, "openssl")
	pub := testneed.Program(t, "mosquitto_pub")
	pki, node := newAuthority(t), startBroker(t)
	edge := pki.issue("server", ca.Leaf{CommonName: "edge.example", DNSNames: []string{"edge.example"}, RSA: true})
	expired := pki.issue("expired", ca.Leaf{CommonName: "expired", Client: true, NotAfter: time.Now().Add(-48 * time.Hour)})
	config := "log: {level: debug}" + strings.Replace(mutualTLS, "client_auth:", "max_version: \"1.2\"%s\n      client_auth:", 1)
	e := start(t, fmt.Sprintf(config, edge.yaml(), "", "require", pki.file(), "", endpoints(node.Addr())))
	host, port, err := net.SplitHostPort(e.addr("mqtts"))
	must.Succeed(t, err)

	devices := map[string]struct {
		shown   keyPair
		options string
		reason  string // why it is refused without legacy
	}{
		"sha1":     {pki.withOpenSSL("sha1", "-sha1", "-set_serial", "5"), "--ciphers DEFAULT@SECLEVEL=0", "tls.legacy accepts SHA-1"},
		"negative": {pki.withOpenSSL("negative", "-set_serial", "-5"), "", "negative serial number (tls.legacy accepts it)"},
		"rsa":      {pki.withOpenSSL("rsa", "-set_serial", "6"), "--ciphers AES128-SHA", "outdated cipher suites: enable tls.legacy"},
		"expired":  {expired, "", "expired"},
	}
	publish := func(name string) error {
		d := devices[name]
		args := append([]string{"-h", host, "-p", port, "--cafile", pki.file(), "--cert", d.shown.cert, "--key", d.shown.key, "-i", name, "-t", "t", "-m", "m", "-q", "1"},
			strings.Fields(d.options)...)
		return exec.Command(pub, args...).Run()
	}
	for name, d := range devices {
		if publish(name) == nil {
			t.Errorf("%s got in without legacy", name)
		}
		e.awaitLog("msg=refused", d.reason)
	}

	e.reload(fmt.Sprintf(config, edge.yaml(), "\n      legacy: true\n      client_expiry_grace: 720h", "require", pki.file(), "", endpoints(node.Addr())))
	for name := range devices {
		if err := publish(name); err != nil {
			t.Errorf("%s did not get in with legacy: %v", name, err)
		} else if got := node.client(t, name).TLVs; got.CN != name || got.Verify != 0 {
			t.Errorf("the broker was told %+v of %s", got, name)
		}
	}
	out, _, _ := run(t, "status", "--admin", e.admin)
	if text := strings.Join(strings.Fields(out), " "); !strings.Contains(text, "accepts legacy algorithms and certificates, client certificates up to 720h0m0s after they expired") {
		t.Errorf("status:\n%s", out)
	}
}

func TestAServerNameWithADotAtItsEndIsExplained(t *testing.T) {
	t.Parallel()
	openssl := testneed.Program(t, "openssl")
	pki, node := newAuthority(t), startBroker(t)
	e := start(t, fmt.Sprintf("log: {level: debug}"+mutualTLS, pki.server().yaml(), "none", "", "", endpoints(node.Addr())))
	if exec.Command(openssl, "s_client", "-connect", e.addr("mqtts"), "-servername", "edge.example.").Run() == nil {
		t.Error("crypto/tls accepts such a name now: remove the explanation")
	}
	e.awaitLog("msg=refused", "is empty or ends with a dot")
}

func TestAnEndpointsCommonNameIsEnoughWithServerName(t *testing.T) {
	t.Parallel()
	testneed.Program(t, "openssl")
	pki := newAuthority(t)
	pair := pki.withOpenSSL("broker.internal", "-set_serial", "7")
	served, err := tls.LoadX509KeyPair(pair.cert, pair.key)
	must.Succeed(t, err)
	node := startBrokerWith(t, broker.Options{TLS: &tls.Config{Certificates: []tls.Certificate{served}}})
	config := `{tls: {ca_file: %q%s}, endpoints: %s}`
	e := balanced(t, fmt.Sprintf(config, pki.file(), ", server_name: broker.internal", endpoints(node.Addr())))
	mustConnect(t, e.addr("mqtt"), nil, "through")

	e = balanced(t, fmt.Sprintf(config, pki.file(), "", endpoints(strings.Replace(node.Addr(), "127.0.0.1", "localhost", 1))))
	if _, err := connect(e.addr("mqtt"), nil, "unnamed"); err == nil {
		t.Error("the common name was accepted without server_name")
	}
}

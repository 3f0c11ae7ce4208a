package e2e

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// buildLibcrypto builds the program as `make build-libcrypto` does. That needs only Go.
var buildLibcrypto = sync.OnceValues(func() (string, error) {
	file := mqedge + "-libcrypto" // TestMain deletes it
	return file, program.Build(file, "../cmd/mqedge", "-tags", "libcrypto")
})

// libcryptoProgram returns the path of the build with libcrypto. It skips the test if this host cannot run it with the library.
func libcryptoProgram(t *testing.T) string {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestLibcrypto") {
		t.Fatal("begin the name of this test with TestLibcrypto, so that `make test` leaves the second build to `make test-libcrypto`")
	}
	var program string
	testneed.Feature(t, "libcrypto", func() error {
		program = must.Value(buildLibcrypto())(t)
		out, err := exec.Command(program, "version").CombinedOutput()
		if !strings.Contains(string(out), "RSA signer: OpenSSL ") {
			return fmt.Errorf("glibc or libcrypto is not installed, see `make tools`: %s %v", out, err)
		}
		return nil
	})
	return program
}

// rsaListener returns a configuration with an RSA certificate, its files, and the CA.
func rsaListener(t *testing.T, options string) (string, keyPair, *authority) {
	pki := newAuthority(t)
	pair := pki.issue("server", rsaLeaf())
	return fmt.Sprintf(`
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]%s}}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`, pair.yaml(), options, endpoints(startBroker(t).Addr())), pair, pki
}

func rsaLeaf() ca.Leaf { return ca.Leaf{DNSNames: []string{"edge.example"}, RSA: true} }

func hasLoadedLibcrypto(t *testing.T, pid int) bool {
	t.Helper()
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	must.Succeed(t, err)
	return strings.Contains(string(maps), "/libcrypto.so")
}

func TestLibcryptoAndGoReplaceEachOtherInUpgradesThatKeepConnections(t *testing.T) {
	t.Parallel()
	withLibcrypto := libcryptoProgram(t)
	config, _, pki := rsaListener(t, "")
	l := startUpgradable(t, config)
	devices := []*device{mustConnect(t, l.addr("mqtts"), pki.trusting(), "first")}
	for i, next := range []string{withLibcrypto, withLibcrypto, mqedge} {
		previous := l.current()
		l.install(next)
		l.upgrade()
		if i == 0 {
			l.exit()
		} else {
			l.awaitEnd(previous)
		}
		devices = append(devices, mustConnect(t, l.addr("mqtts"), pki.trusting(), fmt.Sprint("device-", i)))
		for _, d := range devices {
			must.Succeed(t, d.ping())
		}
		if got := hasLoadedLibcrypto(t, l.current()); got != (next == withLibcrypto) {
			t.Errorf("upgrade %d: libcrypto is loaded: %v", i+1, got)
		}
	}
}

func TestLibcryptoServesEveryRSAHandshakeAndARenewedKey(t *testing.T) {
	t.Parallel()
	program := libcryptoProgram(t)
	config, pair, pki := rsaListener(t, `, legacy: true, min_version: "1.0"`)
	e := newEdge(t, config).withProgram(program)
	e.launch()
	e.awaitReady()
	for range 2 {
		for _, c := range []struct{ version, suite uint16 }{
			{tls.VersionTLS13, tls.TLS_AES_128_GCM_SHA256},
			{tls.VersionTLS12, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256},
			{tls.VersionTLS12, tls.TLS_RSA_WITH_AES_128_GCM_SHA256},
			{tls.VersionTLS10, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA},
		} {
			client := pki.trusting()
			client.MinVersion, client.MaxVersion, client.CipherSuites = c.version, c.version, []uint16{c.suite}
			if !dialTLS(t, e.addr("mqtts"), client).ConnectionState().PeerCertificates[0].Equal(pair.leaf(t)) {
				t.Error("the client got an old certificate")
			}
		}
		pki.reissue(pair, rsaLeaf())
		e.reload(config)
	}
	if log := e.stderr.String(); !hasLoadedLibcrypto(t, e.cmd.Process.Pid) || strings.Contains(log, "Go computes") {
		t.Errorf("libcrypto did not sign:\n%s", log)
	}
}

func TestLibcryptoThatIsUnusableLeavesTheSigningToGo(t *testing.T) {
	t.Parallel()
	program, dir := libcryptoProgram(t), t.TempDir()
	for _, version := range []string{"1.1", "3", "4"} {
		mustWrite(t, filepath.Join(dir, "libcrypto.so."+version), []byte("not a library"))
	}
	mustWrite(t, dir+"/openssl.cnf", []byte("openssl_conf = init\n[init]\nproviders = list\n[list]\nnull = null\n[null]\nactivate = 1\n"))
	for name, c := range map[string]struct {
		variable, signer string
		warnings         int
	}{
		"damaged file": {"LD_LIBRARY_PATH=" + dir, "Go", 1},
		"no provider":  {"OPENSSL_CONF=" + dir + "/openssl.cnf", "Go", 1},
		"FIPS on":      {"GODEBUG=fips140=on", "Go in FIPS mode", 0},
		"FIPS only":    {"GODEBUG=fips140=only", "Go in FIPS mode", 0},
	} {
		t.Run(name, func(t *testing.T) {
			config, _, pki := rsaListener(t, "")
			e := newEdge(t, config).withProgram(program)
			e.cmd.Env = append(e.cmd.Env, c.variable)
			e.launch()
			e.awaitReady()
			e.reload(config)
			must.Succeed(t, mustConnect(t, e.addr("mqtts"), pki.trusting(), "device").ping())
			if log := e.stderr.String(); strings.Count(log, "libcrypto cannot be used") != c.warnings {
				t.Errorf("want %d warnings:\n%s", c.warnings, log)
			}
			if c.warnings == 0 && hasLoadedLibcrypto(t, e.cmd.Process.Pid) {
				t.Error("libcrypto is loaded in FIPS mode")
			}
			if out, errs, _ := runVersion(t, "env", c.variable, program, "version"); !strings.HasSuffix(out, "RSA signer: "+c.signer+")\n") {
				t.Errorf("version prints %s%s", out, errs)
			}
		})
	}
}

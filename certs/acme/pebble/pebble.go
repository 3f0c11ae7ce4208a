// Package pebble runs Pebble, a small CA that speaks ACME, for tests. It listens on loopback, and connects only to the addresses on
// loopback that the test gives.
package pebble

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// Options say where the CA looks for the answers to its challenges.
type Options struct {
	Addresses         []string // Every name resolves to these in turn. They must be IPv4 loopback addresses.
	HTTPPort, TLSPort int
	Accounts          map[string]string // Keys for external account binding, in base64url, by id. If nil, no binding is required.
}

// Authority is a running Pebble. It forgets everything when it stops.
type Authority struct {
	Directory string // The ACME directory URL.
	CAFile    string // The root that verifies Pebble's HTTPS certificate.

	t               testing.TB
	program, config string
	dns             *dnsServer
	client          *http.Client
	management      string // The URL of Pebble's management API.

	process *exec.Cmd
	output  *testlog.Buffer
	ended   chan struct{}
}

// program returns the content of Pebble's executable. It is built once per process, because otherwise every test would link it, and with an
// empty build cache also compile it. The flags match the Makefile's, so that the cached standard library is reused.
var program = sync.OnceValues(func() ([]byte, error) {
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/mqedge/mqedge").Output()
	if err != nil {
		return nil, fmt.Errorf("cannot find the module: %w", err)
	}
	dir, err := os.MkdirTemp("", "pebble")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "pebble")
	build := exec.Command("go", "build", "-trimpath", "-gcflags=all=-dwarf=false", "-buildvcs=false", "-ldflags=-s -w", "-o", file, "tool")
	build.Dir = filepath.Join(strings.TrimSpace(string(root)), "certs", "acme", "pebble", "program")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("cannot build Pebble: %w\n%s", err, out)
	}
	return os.ReadFile(file)
})

func install(t testing.TB, file string) {
	content := must.Value(program())(t)
	// A process that another test forks now would inherit the open file, and the kernel does not run a file that is open for writing.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	must.Succeed(t, os.WriteFile(file, content, 0o700))
}

// Start runs a CA until the end of the test.
func Start(t testing.TB, o Options) *Authority {
	t.Helper()
	for _, text := range o.Addresses {
		if addr, err := netip.ParseAddr(text); err != nil || !addr.IsLoopback() || !addr.Is4() {
			t.Fatalf("the authority may not connect to %s, which is not on loopback", text)
		}
	}
	dir := t.TempDir()
	root := testcert.NewCA(t)
	cert, key := testcert.PEM(t, root, ca.Leaf{CommonName: "authority", IPs: []net.IP{net.IPv4(127, 0, 0, 1)}})
	a := &Authority{t: t, program: filepath.Join(dir, "pebble"), config: filepath.Join(dir, "config.json"), CAFile: filepath.Join(dir, "ca.pem"), dns: startDNSServer(t, o.Addresses)}
	install(t, a.program)
	must.Succeed(t, os.WriteFile(a.CAFile, root.PEM(), 0o600))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "cert.pem"), cert, 0o600))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "key.pem"), key, 0o600))
	listen, management := testport.Reserve(t), testport.Reserve(t)
	a.Directory, a.management = "https://"+listen+"/dir", "https://"+management
	config, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": listen, "managementListenAddress": management,
		"certificate": filepath.Join(dir, "cert.pem"), "privateKey": filepath.Join(dir, "key.pem"),
		"httpPort": o.HTTPPort, "tlsPort": o.TLSPort, "keyAlgorithm": "ecdsa", "retryAfter": map[string]int{"authz": 1, "order": 1},
		"externalAccountBindingRequired": o.Accounts != nil, "externalAccountMACKeys": o.Accounts,
	}})
	must.Succeed(t, err)
	must.Succeed(t, os.WriteFile(a.config, config, 0o600))
	a.client = &http.Client{Timeout: testwait.Patience, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: testcert.Pool(root)}, DisableKeepAlives: true}}
	a.Run()
	t.Cleanup(func() {
		a.Stop()
		if t.Failed() {
			t.Logf("output of Pebble:\n%s", a.output.String())
		}
	})
	return a
}

// Run starts the CA again after Stop, at the same address.
func (a *Authority) Run() {
	a.t.Helper()
	a.process = exec.Command(a.program, "-config", a.config, "-dnsserver", a.dns.Addr().String())
	a.process.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0", "PEBBLE_VA_ALWAYS_VALID=0")
	a.output, a.ended = new(testlog.Buffer), make(chan struct{})
	a.process.Stdout, a.process.Stderr = a.output, a.output
	must.Succeed(a.t, a.process.Start())
	process, ended := a.process, a.ended
	go func() {
		defer close(ended)
		process.Wait() // Stop kills Pebble, and any other failure shows in its output.
	}()
	testwait.For(a.t, func() string {
		_, err := a.getManagement("/roots/0")
		if err == nil {
			if _, err = a.fetch(a.Directory); err == nil {
				return ""
			}
		}
		select {
		case <-ended:
			a.t.Fatalf("Pebble has ended:\n%s", a.output)
		default:
		}
		return fmt.Sprintf("Pebble does not answer: %v\n%s", err, a.output)
	})
}

// Stop ends the CA.
func (a *Authority) Stop() {
	a.process.Process.Kill() // it may have ended
	<-a.ended
}

// Roots returns the CA that signs the certificates. Pebble creates a new one at each start.
func (a *Authority) Roots() *x509.CertPool {
	a.t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must.Value(a.getManagement("/roots/0"))(a.t))
	return roots
}

// WantsRenewal makes the CA ask for the renewal of a certificate at once.
func (a *Authority) WantsRenewal(cert *x509.Certificate) {
	a.t.Helper()
	now := time.Now().UTC()
	window := fmt.Sprintf(`{"suggestedWindow": {"start": %q, "end": %q}}`, now.Add(-2*time.Hour).Format(time.RFC3339), now.Add(-time.Hour).Format(time.RFC3339))
	request, err := json.Marshal(map[string]string{
		"Certificate": string(testcert.Encode(cert)), "ARIResponse": window,
	})
	must.Succeed(a.t, err)
	response, err := a.client.Post(a.management+"/set-renewal-info/", "application/json", bytes.NewReader(request))
	must.Succeed(a.t, err)
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		a.t.Fatalf("Pebble does not take the window: %s", response.Status)
	}
}

// Log returns what the CA has printed since its last start.
func (a *Authority) Log() string { return a.output.String() }

func (a *Authority) getManagement(path string) ([]byte, error) { return a.fetch(a.management + path) }

func (a *Authority) fetch(url string) ([]byte, error) {
	response, err := a.client.Get(url)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, response.Status)
	}
	return io.ReadAll(response.Body)
}

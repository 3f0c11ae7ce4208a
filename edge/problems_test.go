package edge

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// awaitProblems waits until each failure that a reload would report contains one of these texts, and the status lists as many problems.
func (h *harness) awaitProblems(want ...string) {
	h.t.Helper()
	testwait.For(h.t, func() string {
		if got := h.status().Failures(); !slices.EqualFunc(got, want, strings.Contains) {
			return fmt.Sprintf("the failures are %q, want %q", got, want)
		}
		if listed := h.status().Problems(); len(listed) < len(want) {
			return fmt.Sprintf("the status lists %v, want a problem for each of %q", listed, want)
		}
		return ""
	})
}

func TestTheStatusShowsAProblemWhileItLasts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "files")
	create := func() {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "deny.txt"), []byte("192.0.2.1\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	create()
	syslog := fmt.Sprintf("log: {syslog: {address: 'tcp://%s'}}", testport.Reserve(t))
	h := startEdge(t, fmt.Sprintf(`
admin: {bind: ""}
access_log: {path: %[1]s/access.log}
listeners: {a: {bind: 127.0.0.1:0, protocol: tcp, upstream: echo, deny_file: %[1]s/deny.txt}}
upstreams: {echo: {endpoints: [{address: ECHO}]}}
`, dir)+syslog, Options{})
	h.awaitProblems("log.syslog")
	if err := h.rewrite(syslog, ""); err != nil {
		t.Fatal(err)
	}
	h.awaitProblems()

	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	h.ReopenLogs()
	h.awaitProblems("listeners.a.deny_file: the list file cannot be used", "the access log could not be reopened")
	create()
	h.ReopenLogs()
	h.awaitProblems()
}

func TestTheStatusShowsAnExpiredCRLUntilItIsReplaced(t *testing.T) {
	t.Parallel()
	dir, root := t.TempDir(), testcert.NewCA(t)
	cert, key := testcert.PEM(t, root, testcert.Loopback())
	expired := testcert.SignCRL(t, root, x509.RevocationList{ThisUpdate: time.Now().Add(-2 * time.Minute), NextUpdate: time.Now().Add(-time.Minute)})
	for name, content := range map[string][]byte{"cert": cert, "key": key, "ca": root.PEM(), "crl": expired} {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	tls := fmt.Sprintf("tls: {certificates: [{cert_file: %[1]s/cert, key_file: %[1]s/key}], client_auth: require, client_ca_file: %[1]s/ca, client_crl_file: %[1]s/crl}", dir)
	h := startEdge(t, strings.Replace(oneListener, "protocol: tcp", "protocol: tcp, "+tls, 1), Options{})
	h.awaitProblems("listeners.front.tls.client_crl_file: the revocation list of")
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "crl"), testcert.SignCRL(t, root, x509.RevocationList{Number: big.NewInt(2)}), 0o600))
	h.awaitProblems()
}

func TestTheStatusShowsAStateFileThatCannotBeWrittenUntilItIsWritten(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "state")
	must.Succeed(t, os.Mkdir(dir, 0o700))
	h := startEdge(t, oneListener+"state_file: "+dir+"/state.json", Options{})
	must.Succeed(t, os.Rename(dir, dir+".away"))
	must.Value(h.control().Block("dev-1", time.Hour, false))(t)
	h.awaitProblems("state.json cannot be written")
	must.Succeed(t, os.Rename(dir+".away", dir))
	h.awaitProblems()
}

func TestAClientCAThatExpiresIsCriticalOnlyWhileAClientUsesIt(t *testing.T) {
	t.Parallel()
	dir, root := t.TempDir(), testcert.NewCA(t)
	old := testcert.SignCA(t, nil, x509.Certificate{Subject: pkix.Name{CommonName: "old"}, NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().Add(time.Hour)})
	cert, key := testcert.PEM(t, root, testcert.Loopback())
	for name, content := range map[string][]byte{"cert": cert, "key": key, "ca": slices.Concat(root.PEM(), old.PEM())} {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	keys := fmt.Sprintf("tls: {certificates: [{cert_file: %[1]s/cert, key_file: %[1]s/key}], client_auth: require, client_ca_file: %[1]s/ca}", dir)
	h := startEdge(t, strings.Replace(oneListener, "protocol: tcp", "protocol: tcp, "+keys, 1), Options{})
	awaitKind := func(want problem.Kind) {
		t.Helper()
		testwait.Until(t, "the CA is listed as "+string(want), func() bool {
			return slices.ContainsFunc(h.status().Problems(), func(p problem.Problem) bool { return p.Kind == want && strings.Contains(p.Subject, "CN=old") })
		})
	}
	connect := func(issuer *ca.CA) *tls.Conn {
		device := testcert.TLS(t, issuer, ca.Leaf{CommonName: "device", Client: true})
		c := must.Value(tls.Dial("tcp", h.status().Listeners()[0].Addresses[0], &tls.Config{RootCAs: testcert.Pool(root), Certificates: []tls.Certificate{device}}))(t)
		t.Cleanup(func() { c.Close() })
		must.Value(c.Write([]byte("x")))(t)
		must.Value(c.Read(make([]byte, 1)))(t)
		return c
	}
	connect(root)
	awaitKind(problem.CertificateExpiring)
	c := connect(old)
	awaitKind(problem.CertificateUrgent)
	c.Close()
	awaitKind(problem.CertificateExpiring)
}

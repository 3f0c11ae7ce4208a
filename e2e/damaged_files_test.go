package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
)

// joined returns two files as cat does if the first has no newline at its end.
func joined(t testing.TB, first, second string) []byte {
	t.Helper()
	a, err := os.ReadFile(first)
	must.Succeed(t, err)
	b, err := os.ReadFile(second)
	must.Succeed(t, err)
	return slices.Concat(bytes.TrimSpace(a), b)
}

func TestADamagedPEMFilePreventsTheStart(t *testing.T) {
	t.Parallel()
	pki := newAuthority(t)
	server, crl, twice := pki.server(), filepath.Join(pki.dir, "crl.pem"), filepath.Join(pki.dir, "twice.pem")
	pki.crl(crl)
	for key, config := range map[string]string{
		"certificates[0].cert_file": fmt.Sprintf(mutualTLS, keyPair{twice, server.key}.yaml(), "require", pki.file(), crl, endpoints("127.0.0.1:1")),
		"client_ca_file":            fmt.Sprintf(mutualTLS, server.yaml(), "require", twice, crl, endpoints("127.0.0.1:1")),
		"client_crl_file":           fmt.Sprintf(mutualTLS, server.yaml(), "require", pki.file(), twice, endpoints("127.0.0.1:1")),
	} {
		first := map[string]string{"certificates[0].cert_file": server.cert, "client_ca_file": pki.file(), "client_crl_file": crl}[key]
		mustWrite(t, twice, joined(t, first, first))
		says, code := failedStart(t, config)
		if code != 2 || !containsAll(says, []string{key + ": " + twice + " line ", "blocks 1 and 2 are joined on one line: put a line break before -----BEGIN "}) {
			t.Errorf("exit code %d: %s", code, says)
		}
	}
}

func TestADamagedCRLKeepsTheOldRevocations(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startBroker(t)
	revoked := pki.issue("revoked", ca.Leaf{CommonName: "device-8", Client: true})
	crl, empty := filepath.Join(pki.dir, "crl.pem"), filepath.Join(pki.dir, "empty.pem")
	pki.crl(crl, revoked.leaf(t).SerialNumber)
	pki.crl(empty)
	e := start(t, fmt.Sprintf(mutualTLS, pki.server().yaml(), "require", pki.file(), crl, endpoints(node.Addr())))

	text := joined(t, empty, crl)
	mustWrite(t, crl, text)
	e.awaitLog("changed TLS files cannot be used; the previous files stay in use", crl+" line ", "blocks 1 and 2 are joined")
	if d, err := connect(e.addr("mqtts"), pki.trusting(revoked), "revoked"); err == nil {
		d.Close()
		t.Error("the revoked device was accepted")
	}

	mustWrite(t, crl, bytes.Replace(text, []byte("----------BEGIN"), []byte("-----\n-----BEGIN"), 1))
	e.awaitLog("TLS files are valid again and in use")
	if d, err := connect(e.addr("mqtts"), pki.trusting(revoked), "revoked"); err == nil {
		d.Close()
		t.Error("the revoked device was accepted with the repaired file")
	}
}

func TestAReloadReportsARemovedRevocationList(t *testing.T) {
	t.Parallel()
	pki, other := newAuthority(t), newAuthority(t)
	revoked := other.issue("revoked", ca.Leaf{CommonName: "device-8", Client: true})
	crl, second, cas := filepath.Join(pki.dir, "crl.pem"), filepath.Join(pki.dir, "second.pem"), filepath.Join(pki.dir, "cas.pem")
	pki.crl(crl)
	other.crl(second, revoked.leaf(t).SerialNumber)
	one := mustRead(t, crl)
	mustWrite(t, crl, slices.Concat(one, mustRead(t, second)))
	mustWrite(t, cas, slices.Concat(mustRead(t, pki.file()), mustRead(t, other.file())))
	e := start(t, fmt.Sprintf(mutualTLS, pki.server().yaml(), "require", cas, crl, endpoints("127.0.0.1:1")))
	mustWrite(t, crl, one)
	if !e.hup() {
		t.Fatal("the reload failed")
	}
	e.awaitLog("the client CRL of a CA was removed", "name=mqtts", crl)
}

func TestAnUnreadableKeyIsReportedWithItsOwner(t *testing.T) {
	t.Parallel()
	pki := newAuthority(t)
	pair := pki.server()
	must.Succeed(t, os.Chmod(pair.key, 0))
	says, code := failedStart(t, fmt.Sprintf(oneCertificate, pair.yaml(), endpoints("127.0.0.1:1")), func(e *edge) {
		if os.Getuid() != 0 {
			return // not even the owner can read it
		}
		const nobody = 65534
		e.cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
		for _, path := range []string{e.dir, pki.dir, mqedge} {
			for dir := filepath.Dir(path); len(dir) > len(os.TempDir()); dir = filepath.Dir(dir) {
				must.Succeed(t, os.Chmod(dir, 0o755))
			}
		}
		must.Succeed(t, os.Chmod(e.dir, 0o755))
		must.Succeed(t, os.Chmod(pki.dir, 0o755))
	})
	if code != 2 || !containsAll(says, []string{"key_file: cannot read " + pair.key + ": permission denied", "with mode 0000 and mqedge runs as ", ": ch"}) {
		t.Errorf("exit code %d: %s", code, says)
	}
	if strings.Count(says, "\n") != 1 {
		t.Errorf("more than the key is reported: %s", says)
	}
}

package e2e

import (
	"crypto"
	"crypto/ed25519"
	"crypto/mldsa"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestRefusedNamesTheKeyTypeThatAClientLacksAndNotSHA1(t *testing.T) {
	openssl := testneed.Program(t, "openssl")
	t.Parallel()
	postQuantum := must.Value(mldsa.GenerateKey(mldsa.MLDSA65()))(t)
	for _, c := range []struct {
		keyType, version string
		key              crypto.Signer
	}{
		{"ML-DSA-65", "-tls1_2", postQuantum},
		{"ML-DSA-65", "-tls1_3", postQuantum},
		{"Ed25519", "-tls1_2", ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))},
	} {
		t.Run(c.keyType+c.version, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "both.pem")
			leaf := testcert.Sign(t, testcert.NewCA(t), x509.Certificate{DNSNames: []string{"edge.example"}}, c.key.Public())
			must.Succeed(t, os.WriteFile(file, append(testcert.Encode(leaf), testcert.EncodeKey(t, c.key)...), 0o600))
			e := start(t, fmt.Sprintf(oneCertificate, keyPair{cert: file, key: file}.yaml(), endpoints(startBroker(t).Addr())))
			if exec.Command(openssl, "s_client", "-connect", e.addr("mqtts"), c.version, "-sigalgs", "ECDSA+SHA256:RSA-PSS+SHA256").Run() == nil {
				t.Fatal("the handshake has succeeded")
			}
			var said string
			testwait.Until(t, "refused lists the client", func() bool {
				said = strings.Join(strings.Fields(e.command("refused")), " ")
				return strings.Contains(said, "127.0.0.1")
			})
			if want := "another type of certificate than " + c.keyType; !strings.Contains(said, want) || strings.Contains(said, "SHA-1") {
				t.Errorf("mqedge refused prints %q, want %q and nothing about SHA-1", said, want)
			}
		})
	}
}

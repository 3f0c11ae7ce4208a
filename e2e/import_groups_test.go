package e2e

import (
	"crypto/tls"
	"fmt"
	"testing"
)

func TestLongAnImportKeepsEachHybridGroup(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startFake(t, acknowledge)
	pair := pki.server()
	mustWrite(t, pair.cert+".key", mustRead(t, pair.key)) // HAProxy finds the key under this name.
	hybrids := []tls.CurveID{tls.X25519MLKEM768, tls.SecP256r1MLKEM768, tls.SecP384r1MLKEM1024}
	for program, original := range map[string]string{
		"nginx":   "stream { server { listen %[1]s ssl; ssl_certificate %[2]s; ssl_certificate_key %[2]s.key; ssl_ecdh_curve %[3]s; proxy_pass %[4]s; } }",
		"haproxy": "listen mqtts\n bind %[1]s ssl crt %[2]s curves %[3]s\n server node1 %[4]s\n",
	} {
		for _, listed := range hybrids {
			address := deadAddress(t)
			start(t, importAdvising(t, program, fmt.Sprintf(original, address, pair.cert, listed.String()+":secp384r1", node.address())))
			for _, offered := range hybrids {
				want := tls.CurveP384
				if offered == listed {
					want = listed
				}
				client := pki.trusting()
				client.CurvePreferences = []tls.CurveID{offered, tls.CurveP384}
				if got := dialTLS(t, address, client).ConnectionState().CurveID; got != want {
					t.Errorf("%s lists %v: a client that offers %v gets %v, want %v", program, listed, offered, got, want)
				}
			}
		}
	}
}

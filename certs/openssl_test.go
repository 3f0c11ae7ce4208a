package certs

import (
	"bytes"
	"crypto/tls"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestLegacyServesOpenSSLClientsThatOnlySupportSHA1(t *testing.T) {
	openssl := testneed.Program(t, "openssl")
	authority := testcert.NewCA(t)
	o := Options{Certificates: []KeyPair{
		issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}}),
		issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}, RSA: true}),
	}}
	for _, test := range []struct {
		legacy  bool
		options string
		want    string // cipher suite; "" = refused
	}{
		{false, "-tls1_2 -sigalgs RSA+SHA1:ECDSA+SHA1", ""},
		{true, "-tls1_2 -sigalgs RSA+SHA1:ECDSA+SHA1", "AES128-GCM-SHA256"},
		{true, "-tls1_2 -sigalgs RSA+SHA1:RSA+SHA256", "ECDHE-RSA-AES128-GCM-SHA256"},
		{true, "-tls1_2", "ECDHE-ECDSA-AES128-GCM-SHA256"},
		{true, "-tls1_3", "TLS_AES_128_GCM_SHA256"},
	} {
		o.Legacy = test.legacy
		listener := must.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
		result := make(chan error, 1)
		go func() {
			raw, err := listener.Accept()
			if err == nil {
				defer raw.Close()
				raw.SetDeadline(time.Now().Add(20 * time.Second))
				err = tls.Server(raw, open(t, o, nil).ServerConfig()).Handshake()
			}
			result <- err
		}()
		args := append([]string{"s_client", "-connect", listener.Addr().String(), "-cipher", "DEFAULT@SECLEVEL=0"}, strings.Fields(test.options)...)
		out, _ := exec.Command(openssl, args...).Output() // its input is empty, so it ends after the handshake
		err := <-result
		listener.Close()
		if (err == nil) != (test.want != "") || err == nil && !bytes.Contains(out, []byte("Cipher is "+test.want+"\n")) {
			t.Errorf("legacy %v, %s: %v, want suite %q\n%s", test.legacy, test.options, err, test.want, out)
		}
	}
}

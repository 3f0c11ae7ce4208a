package e2e

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/standin/broker"
)

func TestTheAdviceForAnAllowlistOfLoadBalancersServesTheirClients(t *testing.T) {
	t.Parallel()
	endpoint := startBrokerWith(t, broker.Options{}).Addr()
	for _, c := range []struct {
		program, original, advice string
		edits                     map[string]string
	}{
		{
			program:  "nginx",
			original: "stream { server { listen %s proxy_protocol; allow 127.0.0.1; deny all; proxy_pass %s; } }",
			advice:   "replace both allow and deny with set_real_ip_from",
			edits:    map[string]string{"allow 127.0.0.1; deny all;": "set_real_ip_from 127.0.0.1;"},
		},
		{
			program:  "haproxy",
			original: "listen mqtt\n bind %s accept-proxy\n tcp-request connection reject unless { src 127.0.0.1 }\n server a %s\n",
			advice:   "remove accept-proxy",
			edits:    map[string]string{"reject unless": "expect-proxy layer4 if", " accept-proxy": ""},
		},
	} {
		address := deadAddress(t)
		original := fmt.Sprintf(c.original, address, endpoint)
		importAdvising(t, c.program, original, c.advice)
		start(t, importAdvising(t, c.program, replaceAll(t, original, c.edits)))

		for peer, want := range map[string]bool{"127.0.0.1": true, "127.0.0.2": false} {
			if got := (visitor{peer, "198.51.100.1"}).isServed(t, address); got != want {
				t.Errorf("%s: a client behind %s is served = %v, want %v", c.program, peer, got, want)
			}
		}
	}
}

func TestTheAdviceForAnUnusableCertificateKeepsClientVerification(t *testing.T) {
	t.Parallel()
	pki, address := newAuthority(t), deadAddress(t)
	original := fmt.Sprintf(`stream { server {
		listen %s ssl; ssl_certificate $cert; ssl_certificate_key $key;
		ssl_verify_client on; ssl_client_certificate %s; proxy_pass %s;
	} }`, address, pki.file(), startBrokerWith(t, broker.Options{}).Addr())
	importAdvising(t, "nginx", original, "name PEM files in ssl_certificate and ssl_certificate_key, and import again")
	pair := pki.server()
	start(t, importAdvising(t, "nginx", replaceAll(t, original, map[string]string{"$cert": pair.cert, "$key": pair.key})))

	mustConnect(t, address, pki.trusting(pki.issue("device", ca.Leaf{CommonName: "device", Client: true})), "device").Close()
	if stranger, err := connect(address, pki.trusting(), "stranger"); err == nil {
		stranger.Close()
		t.Error("a client without a certificate is served")
	}
}

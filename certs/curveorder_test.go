package certs

import (
	"crypto/ecdsa"
	"crypto/tls"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// Go's client always lists its curves in the order P-384, P-521, X25519, P-256, and sends a key share for the first one that it has.
func TestCurveOrderAppliesOnlyBeforeTLS13(t *testing.T) {
	const (
		p256, p384, p521, x25519 = tls.CurveP256, tls.CurveP384, tls.CurveP521, tls.X25519
		v12, v13, newest         = tls.VersionTLS12, tls.VersionTLS13, 0
	)
	type curves = []tls.CurveID
	authority, names := testcert.NewCA(t), []string{"edge.example"}
	pairs := []KeyPair{issue(t, authority, ca.Leaf{DNSNames: names, RSA: true}), issue(t, authority, ca.Leaf{DNSNames: names})}
	for name, c := range map[string]struct {
		listed, offered      curves
		serverMax, clientMax uint16
		want                 tls.CurveID
		wantRetry            bool
	}{
		"P-521 comes last":           {nil, curves{p521, x25519, p256}, newest, v12, x25519, false},
		"otherwise the client's":     {nil, curves{p384, p521, p256}, newest, v12, p384, false},
		"only P-521":                 {nil, curves{p521}, newest, v12, p521, false},
		"listed order":               {curves{tls.X25519MLKEM768, x25519, p256, p384}, curves{p384, x25519, p256}, newest, v12, x25519, false},
		"first that the client has":  {curves{x25519, p256, p384}, curves{p384, p256}, newest, v12, p256, false},
		"P-521 listed first":         {curves{p521, p384, p256}, curves{p384, p521, p256}, newest, v12, p521, false},
		"listener without TLS 1.3":   {curves{p256, p384}, curves{p384, p256}, v12, v13, p256, false},
		"TLS 1.3 keeps P-521":        {nil, curves{p521, p256}, newest, v13, p521, false},
		"TLS 1.3 keeps its share":    {curves{p256, p384}, curves{p384, p256}, newest, v13, p384, false},
		"TLS 1.3 with no good share": {curves{p256}, curves{p384, p521, p256}, newest, v13, p256, true},
	} {
		t.Run(name, func(t *testing.T) {
			server := open(t, Options{Certificates: pairs, Curves: c.listed, MaxVersion: c.serverMax}, nil).ServerConfig()
			device := resuming(t, authority, KeyPair{}, c.clientMax)
			device.MinVersion, device.CurvePreferences = v12, c.offered
			state := connect(t, server, device).ok(t).client.ConnectionState()
			if state.CurveID != c.want || state.HelloRetryRequest != c.wantRetry {
				t.Errorf("curve = %v with retry = %t, want %v and %t", state.CurveID, state.HelloRetryRequest, c.want, c.wantRetry)
			}
			_, gotECDSA := state.PeerCertificates[0].PublicKey.(*ecdsa.PublicKey)
			if offersP256 := c.offered[len(c.offered)-1] == p256; gotECDSA != offersP256 {
				t.Errorf("got the ECDSA certificate = %t, want %t", gotECDSA, offersP256)
			}
			if !connect(t, server, device).ok(t).resumed() {
				t.Error("the session was not resumed")
			}
		})
	}
}

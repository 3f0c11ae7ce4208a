package refused

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/reason"
)

func TestAFailedHandshakeHasOneRemedyThatNamesTheCause(t *testing.T) {
	const noSuite = "tls: no cipher suite supported by both client and server; client offered: "
	for text, cause := range map[string]string{
		noSuite + "[c0ae ff]": "AES-CCM",
		noSuite + "[c0a8 ff]": "TLS-PSK",
		"tls: failed to parse client certificate: x509: invalid ECDSA parameters":         "explicit curve parameters",
		"tls: failed to parse client certificate: ecdsa: invalid uncompressed public key": "compressed points",
		"tls: client didn't provide a certificate":                                        "RSA-PSS",
	} {
		x := Explain(reason.TLSFailed, certs.Explain(errors.New(text)), Facts{})
		if !strings.Contains(x.Remedy, cause) || strings.Contains(x.What, cause) {
			t.Errorf("%s: got %q with the remedy %q, want %q only in the remedy", text, x.What, x.Remedy, cause)
		}
	}
}

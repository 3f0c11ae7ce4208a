package refused

import (
	"crypto/tls"
	"errors"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/reason"
)

func TestAnUnlistedCurveIsTheCauseOnlyIfNothingElseFailsThatWay(t *testing.T) {
	const (
		alert       = "remote error: tls: "
		noAlgorithm = "tls: peer doesn't support any of the certificate's signature algorithms"

		certain, possible = "cannot use the server's ECDSA P-384 certificate", "the server's certificate has an ECDSA P-384 key"
		possibleCA        = "a CA in the server's chain has an ECDSA P-384 key"
	)
	leaf, issuer := &certs.UnlistedCurve{Name: "P-384"}, &certs.UnlistedCurve{Name: "P-384", InCA: true}
	for _, c := range []struct {
		version      uint16
		text         string
		curve        *certs.UnlistedCurve
		what, remedy string
	}{
		{tls.VersionTLS13, noAlgorithm, leaf, certain, "secp256r1"},
		{tls.VersionTLS12, alert + "illegal parameter", leaf, certain, "secp256r1"},
		{tls.VersionTLS12, alert + "unsupported certificate", leaf, certain, "secp256r1"},
		{tls.VersionTLS13, alert + "unsupported certificate", leaf, possible, "see the client's log. If the client lacks that curve"},
		{tls.VersionTLS12, alert + "bad certificate", leaf, possible, "check the client's clock. If the client lacks that curve"},
		{tls.VersionTLS12, "EOF", leaf, possible, "unless this is a health check"},
		{tls.VersionTLS12, alert + "unsupported certificate", issuer, possibleCA, "an RSA certificate"},
		{tls.VersionTLS13, noAlgorithm, nil, "signature algorithms", "another type of certificate"},
		{tls.VersionTLS12, alert + "illegal parameter", nil, "illegal parameter", "the client's log"},
		{tls.VersionTLS12, alert + "expired certificate", leaf, "has expired", "clock"},
		{tls.VersionTLS12, "tls: client didn't provide a certificate", leaf, "has no certificate", "install a certificate"},
	} {
		why := reason.TLSFailed
		if c.text == "EOF" {
			why = reason.ClientGone
		}
		x := Explain(why, errors.New(c.text), Facts{Progress: InHandshake, TLSVersion: c.version, Curve: c.curve})
		namesCurve := strings.Contains(x.What, "P-384")
		if !strings.Contains(x.What, c.what) || !strings.Contains(x.Remedy, c.remedy) || namesCurve != strings.Contains(c.what, "P-384") {
			t.Errorf("%s, %s, curve %+v: got %q, want %q with the remedy %q", tls.VersionName(c.version), c.text, c.curve, x, c.what, c.remedy)
		}
	}
}

package refused

import (
	"crypto/tls"
	"fmt"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/tlserror"
)

const (
	remedyP256 = "give the listener a P-256 certificate (with certbot: --elliptic-curve secp256r1; with tls.acme: key_type: ecdsa_p256), " +
		"or enable the curve in the client"
	remedyOtherCA = "give the listener a certificate from a CA that does not use the curve (with Let's Encrypt: only an RSA certificate), " +
		"or enable the curve in the client"
)

// failedBecauseOfCurve reports whether a handshake is known to have failed because the client lacks the elliptic curve of the server's leaf
// certificate.
func failedBecauseOfCurve(text tlserror.Text, f Facts) bool {
	switch {
	case f.Curve == nil || f.Curve.InCA:
		return false
	case f.TLSVersion == tls.VersionTLS13:
		return text.Has(tlserror.NoCommonSignatureSchemes)
	}
	// Before TLS 1.3, crypto/tls sends the certificate anyway. OpenSSL then responds with the alert "illegal parameter", and Mbed TLS with
	// "unsupported certificate". Neither alert is sent for a wrong CA, name or date.
	return text.Has(tlserror.PeerIllegalParameter) || text.Has(tlserror.PeerUnsupportedCertificate)
}

// explainCurve explains a handshake for which [failedBecauseOfCurve] is true.
func explainCurve(curve *certs.UnlistedCurve) Explanation {
	return Explanation{fmt.Sprintf("the client cannot use the server's ECDSA %[1]s certificate: it supports P-256, but not %[1]s", curve.Name), remedyP256}
}

// withPossibleCurve adds a second possible cause to x: the server's chain uses a curve that the ClientHello did not list. The client's
// alert is ambiguous. For example, Mbed TLS sends "bad certificate" if it lacks the curve, and GnuTLS sends the same alert for an unknown
// CA.
func withPossibleCurve(x Explanation, curve *certs.UnlistedCurve) Explanation {
	if curve == nil {
		return x
	}
	whose, remedy := "the server's certificate", remedyP256
	if curve.InCA {
		whose, remedy = "a CA in the server's chain", remedyOtherCA
	}
	// The usual cause comes first, because many clients use curves that they do not list.
	return Explanation{
		fmt.Sprintf("%s; %s has an ECDSA %s key, and the client did not list that curve", x.What, whose, curve.Name),
		x.Remedy + ". If the client lacks that curve, " + remedy,
	}
}

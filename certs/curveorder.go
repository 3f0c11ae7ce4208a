package certs

import (
	"crypto/tls"
	"slices"
)

// orderCurves decides which curve a client gets in TLS 1.2 and older: the first of [Options].Curves that the client offers. Without that
// list, the client's order applies, except that P-521 comes last. Mbed TLS and wolfSSL list P-521 first, and it triples a handshake's cost.
//
// crypto/tls has no setting for this, and takes the first allowed curve of the client's list. hello shares that list with the handshake,
// so reordering it in place is enough; the transcript is computed from the received bytes. A configuration that allows only the chosen curve
// would not do, because crypto/tls then passes over the ECDSA certificates on other curves.
func (o Options) orderCurves(hello *tls.ClientHelloInfo) {
	// TLS 1.3 ignores the list's order, and compares the list with that of a second ClientHello, so the list must not change.
	allowsTLS13 := o.MaxVersion == 0 || o.MaxVersion >= tls.VersionTLS13
	if allowsTLS13 && slices.Contains(hello.SupportedVersions, tls.VersionTLS13) {
		return
	}
	rest := hello.SupportedCurves
	for _, curve := range o.Curves {
		if i := slices.Index(rest, curve); i >= 0 {
			rest[0], rest[i] = rest[i], rest[0]
			rest = rest[1:]
		}
	}
	if i := slices.Index(rest, tls.CurveP521); i >= 0 {
		copy(rest[i:], rest[i+1:])
		rest[len(rest)-1] = tls.CurveP521
	}
}

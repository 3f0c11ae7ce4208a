package configs

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/certs"
)

// checkSuitesFitKeys warns if no cipher suite of a listener works with any of its certificates, as after certbot has replaced an RSA key by
// an ECDSA key. The operator's own test would not show that, because it uses TLS 1.3, whose suites work with every key.
func (c *checker) checkSuitesFitKeys(t *TLS, path string) {
	at := path + ".cipher_suites"
	usesSuites := len(t.CipherSuites) > 0 && t.MinVersion != "1.3"
	if !usesSuites || slices.ContainsFunc([]string{at, path + ".min_version", path + ".certificates", path + ".acme"}, c.failedWithin) {
		return
	}
	keys := slices.DeleteFunc(keyAlgorithms(t), isMLDSA) // No suite works with ML-DSA, which needs TLS 1.3.
	fitsAKey := func(suite uint16) bool { return slices.Contains(keys, suiteAlgorithm(suite)) }
	if len(keys) == 0 || slices.ContainsFunc(certs.CipherSuites(t.CipherSuites...), fitsAKey) {
		return
	}
	// There are two algorithms. As no suite fits, all certificates have the same one.
	c.warnf(at, "has no suite for the %[1]v key of the listener's certificate, so clients cannot connect with TLS 1.2 or older: "+
		"add a suite such as TLS_ECDHE_%[1]v_WITH_AES_128_GCM_SHA256, or a certificate with the type of key that the listed suites need",
		keys[0])
}

// checkOnlyMLDSA warns if all certificates of a listener have post-quantum keys, which few clients support.
func (c *checker) checkOnlyMLDSA(t *TLS, path string) {
	at, keys := path+".certificates", keyAlgorithms(t)
	if len(keys) > 0 && len(slices.DeleteFunc(keys, isMLDSA)) == 0 && !c.failedWithin(at) {
		c.warnf(at, "has only ML-DSA keys, so a client needs TLS 1.3 and ML-DSA, which most devices lack: "+
			"add an ECDSA or RSA certificate for the same names")
	}
}

func isMLDSA(key x509.PublicKeyAlgorithm) bool { return key == x509.MLDSA }

// keyAlgorithms returns the algorithm of each certificate of a listener: RSA, ECDSA or ML-DSA. Ed25519 counts as ECDSA, because the same
// cipher suites serve both (RFC 8422 section 2.1).
func keyAlgorithms(t *TLS) (algorithms []x509.PublicKeyAlgorithm) {
	add := func(key x509.PublicKeyAlgorithm) {
		if key != x509.RSA && key != x509.MLDSA {
			key = x509.ECDSA
		}
		algorithms = append(algorithms, key)
	}
	for _, certificate := range t.Certificates {
		if chain, _ := certs.ReadCertificates(certificate.CertFile); len(chain) > 0 { // An error is reported at cert_file.
			add(chain[0].PublicKeyAlgorithm)
		}
	}
	switch {
	case t.ACME == nil:
	case strings.HasPrefix(t.ACME.KeyType, "rsa"):
		add(x509.RSA)
	default:
		add(x509.ECDSA)
	}
	return algorithms
}

// suiteAlgorithm returns the algorithm of the keys with which a cipher suite of TLS 1.2 works.
func suiteAlgorithm(suite uint16) x509.PublicKeyAlgorithm {
	if strings.Contains(tls.CipherSuiteName(suite), "_ECDSA_") {
		return x509.ECDSA
	}
	return x509.RSA
}

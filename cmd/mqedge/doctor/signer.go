package doctor

// lacksLibcrypto reports whether this build should sign with libcrypto, but cannot.
func lacksLibcrypto(s subject) bool { return s.host.RSA.Err != nil }

func libcrypto(s subject) []Finding {
	return []Finding{{
		Severity: Warning, What: "libcrypto cannot be used, so Go computes RSA signatures",
		Why: "Full handshakes with RSA keys take more CPU time. Install OpenSSL's libraries (libssl3 or openssl-libs), or correct " +
			"openssl.cnf. Then run mqedge upgrade.",
		Details: []string{s.host.RSA.Err.Error()},
	}}
}

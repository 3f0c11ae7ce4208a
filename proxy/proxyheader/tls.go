package proxyheader

import (
	"cmp"
	"encoding/binary"
	"strings"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"
)

// TLS is what a header says about the client's TLS connection, in the extensions of section 2.2.1 that EMQX understands: ALPN,
// AUTHORITY (the server name) and SSL.
type TLS struct {
	ALPN, ServerName string
	Version          string // as OpenSSL names it; "" unless the client is known to use TLS
	Cipher           string
	CommonName       string // of a verified certificate
	Verified         bool   // the client sent a certificate, and it was verified
}

// readTLS reads the extensions. If they do not say whether the client uses TLS, there may still be a server name.
func readTLS(tlvs []proxyproto.TLV) (names TLS) {
	for _, tlv := range tlvs {
		switch tlv.Type {
		case proxyproto.PP2_TYPE_ALPN:
			names.ALPN = string(tlv.Value)
		case proxyproto.PP2_TYPE_AUTHORITY:
			names.ServerName = string(tlv.Value)
		case proxyproto.PP2_TYPE_SSL:
			if len(tlv.Value) < 5 || tlv.Value[0]&tlvparse.PP2_BITFIELD_CLIENT_SSL == 0 {
				return TLS{}
			}
			names.readSSL(tlv.Value)
		}
	}
	return names
}

// readSSL reads the value of an SSL extension (section 2.2.6). The common name of a certificate that the load balancer
// did not verify is ignored.
func (n *TLS) readSSL(value []byte) {
	const certificate = tlvparse.PP2_BITFIELD_CLIENT_CERT_CONN | tlvparse.PP2_BITFIELD_CLIENT_CERT_SESS
	n.Version = "TLS" // if it does not say which
	n.Verified = value[0]&certificate != 0 && binary.BigEndian.Uint32(value[1:]) == 0
	inner, err := proxyproto.SplitTLVs(value[5:])
	if err != nil {
		n.Verified = false
		return
	}
	for _, tlv := range inner {
		switch tlv.Type {
		case proxyproto.PP2_SUBTYPE_SSL_VERSION:
			n.Version = cmp.Or(string(tlv.Value), n.Version)
		case proxyproto.PP2_SUBTYPE_SSL_CIPHER:
			n.Cipher = string(tlv.Value)
		case proxyproto.PP2_SUBTYPE_SSL_CN:
			if n.Verified {
				n.CommonName = string(tlv.Value)
			}
		}
	}
}

// tlvs returns the extensions for an endpoint. EMQX uses the common name as user name without checking the verify
// field, so an unverified one is never sent. It closes connections over control characters.
func (n *TLS) tlvs() ([]proxyproto.TLV, error) {
	var out []proxyproto.TLV
	add := func(list *[]proxyproto.TLV, kind proxyproto.PP2Type, value string) {
		if value = printable(value); value != "" {
			*list = append(*list, proxyproto.TLV{Type: kind, Value: []byte(value)})
		}
	}
	add(&out, proxyproto.PP2_TYPE_ALPN, n.ALPN)
	add(&out, proxyproto.PP2_TYPE_AUTHORITY, n.ServerName)
	if n.Version == "" {
		return out, nil
	}
	ssl := tlvparse.PP2SSL{Client: tlvparse.PP2_BITFIELD_CLIENT_SSL, Verify: 1}
	add(&ssl.TLV, proxyproto.PP2_SUBTYPE_SSL_VERSION, n.Version)
	add(&ssl.TLV, proxyproto.PP2_SUBTYPE_SSL_CIPHER, n.Cipher)
	if n.Verified {
		ssl.Client |= tlvparse.PP2_BITFIELD_CLIENT_CERT_CONN | tlvparse.PP2_BITFIELD_CLIENT_CERT_SESS
		ssl.Verify = 0
		add(&ssl.TLV, proxyproto.PP2_SUBTYPE_SSL_CN, n.CommonName)
	}
	tlv, err := ssl.Marshal()
	return append(out, tlv), err
}

// maxTLVText limits each text, so that the header fits into one segment whatever a certificate says.
const maxTLVText = 255

// printable removes the control characters of s. It returns "" if the rest is too long.
func printable(s string) string {
	s = strings.Map(func(r rune) rune {
		if r < 0x20 || r >= 0x7f && r <= 0x9f || r == '\uFFFD' {
			return -1
		}
		return r
	}, s)
	if len(s) > maxTLVText {
		return "" // if truncated, EMQX could take two names for one user
	}
	return s
}

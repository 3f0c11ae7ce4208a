package certs

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"net"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestIPv4MappedNameIsRefusedWithARemedy(t *testing.T) {
	// crypto/x509 would shorten the address to four bytes, so the extension is encoded here.
	const ipAddressTag, want = 7, "with the plain IPv4 address"
	names := must.Value(asn1.Marshal([]asn1.RawValue{{Class: asn1.ClassContextSpecific, Tag: ipAddressTag, Bytes: net.ParseIP("::ffff:10.0.0.7")}}))(t)
	authority, key, files := testcert.NewCA(t), testcert.NewKey(t), newFolder(t)
	template := &x509.Certificate{ExtraExtensions: []pkix.Extension{{Id: subjectAltName, Value: names}}}
	der := must.Value(x509.CreateCertificate(rand.Reader, template, authority.Cert, key.Public(), authority.Key))(t)

	_, err := ReadCertificates(files.put("own.pem", testcert.Encode(&x509.Certificate{Raw: der})))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error for the listener's certificate = %v, want %q", err, want)
	}

	store := open(t, Options{
		Certificates: []KeyPair{issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})},
		ClientAuth:   Require, ClientCAFile: files.put("ca.pem", authority.PEM()),
	}, nil)
	device := client(t, authority, KeyPair{})
	device.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
	}
	if err := connect(t, store.ServerConfig(), device).serverErr; !strings.Contains(Remedy(err), want) {
		t.Errorf("remedy for the device's error %v = %q, want %q", err, Remedy(err), want)
	}
}

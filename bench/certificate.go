//go:build linux

package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"time"
)

const serverName = "bench.test"

// keyType is the type of the proxies' private key, or of the key of the clients' CA.
type keyType string

const (
	noKey    keyType = ""      // plain TCP
	ecdsaKey keyType = "ecdsa" // on P-256
	p384Key  keyType = "p384"
	rsaKey   keyType = "rsa"
)

func (k keyType) generate() (crypto.Signer, error) {
	switch k {
	case rsaKey:
		return rsa.GenerateKey(rand.Reader, 2048)
	case p384Key:
		return ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	}
	return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
}

// certificate is the self-signed certificate of all proxies.
type certificate struct {
	certFile string // has the key too, as HAProxy requires
	keyFile  string
	pem      []byte // without the key
}

// newCertificates creates a certificate of each type.
func newCertificates(dir string) (map[keyType]*certificate, error) {
	all := make(map[keyType]*certificate)
	for _, kind := range []keyType{ecdsaKey, p384Key, rsaKey} {
		key, err := kind.generate()
		if err != nil {
			return nil, err
		}
		if all[kind], err = newCertificate(filepath.Join(dir, string(kind)), key); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func newCertificate(base string, key crypto.Signer) (*certificate, error) {
	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{CommonName: serverName},
		DNSNames:     []string{serverName},
		NotBefore:    now.Add(-time.Hour),
		NotAfter:     now.Add(7 * 24 * time.Hour),
		KeyUsage:     x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		IsCA:         true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	secret, err := encodeKey(key)
	if err != nil {
		return nil, err
	}
	c := &certificate{
		certFile: base + "-cert.pem",
		keyFile:  base + "-key.pem",
		pem:      encodeCertificate(der),
	}
	if err := os.WriteFile(c.keyFile, secret, 0o600); err != nil {
		return nil, err
	}
	return c, os.WriteFile(c.certFile, append(append([]byte{}, c.pem...), secret...), 0o600)
}

// clientCertificate is what the clients of a scenario with mTLS present, and the CA by which the proxies verify it.
type clientCertificate struct {
	caFile string
	pem    []byte // The certificate and its key.
}

// newClientCertificate creates a root CA with a key of this type in dir. The CA signs a P-256 certificate with SHA-256, as it does in the guide
// to device certificates.
func newClientCertificate(dir string, kind keyType) (*clientCertificate, error) {
	key, err := kind.generate()
	if err != nil {
		return nil, err
	}
	now := time.Now()
	root := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Devices CA"}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(24 * time.Hour),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true,
	}
	rootDER, err := x509.CreateCertificate(rand.Reader, root, root, key.Public(), key)
	if err != nil {
		return nil, err
	}
	deviceKey, err := ecdsaKey.generate()
	if err != nil {
		return nil, err
	}
	device := &x509.Certificate{
		Subject: pkix.Name{CommonName: "device-1"}, NotBefore: root.NotBefore, NotAfter: root.NotAfter, SignatureAlgorithm: x509.ECDSAWithSHA256,
	}
	der, err := x509.CreateCertificate(rand.Reader, device, root, deviceKey.Public(), key)
	if err != nil {
		return nil, err
	}
	secret, err := encodeKey(deviceKey)
	if err != nil {
		return nil, err
	}
	c := &clientCertificate{caFile: filepath.Join(dir, "clients-ca.pem"), pem: append(encodeCertificate(der), secret...)}
	return c, os.WriteFile(c.caFile, encodeCertificate(rootDER), 0o644)
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func encodeKey(key crypto.Signer) ([]byte, error) {
	pkcs8, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}), nil
}

package acme

import (
	"crypto/sha256"
	"encoding/hex"
	"path/filepath"
	"slices"
	"strings"
)

// Options describe a certificate and the CA that issues it.
type Options struct {
	Names      []string // host names in lower case, at least one
	Directory  string   // the CA's directory URL
	CAFile     string   // PEM, the roots that are trusted for that URL; "": the system's
	Email      string   // "": none
	AgreeTerms bool     // agree to the CA's terms of service
	KeyID      string   // the key id for external account binding (EAB); "": none
	MACKey     string   // the EAB key, in base64url
	KeyType    KeyType
	Challenges []string // the types that can be answered: tls-alpn-01, http-01
	StateDir   string
}

// KeyType is the type of a certificate's key.
type KeyType string

// The key types that CAs accept.
const (
	ECDSA256 KeyType = "ecdsa_p256"
	ECDSA384 KeyType = "ecdsa_p384"
	RSA2048  KeyType = "rsa_2048"
	RSA4096  KeyType = "rsa_4096"
)

// ID identifies the certificate on all mqedge hosts. It depends on the names, the CA and the key type, so that a certificate that was
// issued for other settings is never mistaken for this one.
func (o Options) ID() string {
	names := slices.Sorted(slices.Values(o.Names))
	sum := sha256.Sum256([]byte(strings.Join(append([]string{o.Directory, string(o.KeyType)}, names...), "\n")))
	return names[0][:min(len(names[0]), maxNameInID)] + "-" + hex.EncodeToString(sum[:4])
}

// maxNameInID limits the host name in an ID, so that file names and gossip keys do not get too long.
const maxNameInID = 100

// File returns the path of the certificate with its key.
func (o Options) File() string { return o.path(".pem") }

// accountFile returns the path of the account's key. Each combination of CA, email address and EAB key id has its own account.
func (o Options) accountFile() string {
	sum := sha256.Sum256([]byte(strings.Join([]string{o.Directory, o.Email, o.KeyID}, "\n")))
	return filepath.Join(o.StateDir, "account-"+hex.EncodeToString(sum[:4])+".pem")
}

func (o Options) path(suffix string) string { return filepath.Join(o.StateDir, o.ID()+suffix) }

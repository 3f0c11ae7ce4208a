//go:build libcrypto && linux

package rsasign

import (
	"crypto"
	"crypto/rsa"
	"errors"
	"fmt"

	"github.com/microsoft/go-crypto-openssl/bbig"
	"github.com/microsoft/go-crypto-openssl/openssl"
	"github.com/microsoft/go-crypto-openssl/osslsetup"
)

// load opens libcrypto. If that fails, Go signs, and the result's status says why.
func load() *library {
	if err := initialize(); err != nil {
		return &library{status: Status{Signer: "Go", Err: oneLine(err)}}
	}
	version := fmt.Sprintf("OpenSSL %d.%d.%d", osslsetup.VersionMajor(), osslsetup.VersionMinor(), osslsetup.VersionPatch())
	return &library{status: Status{Signer: version}, importKey: importKey}
}

func initialize() (err error) {
	defer func() { // The binding panics if the library lacks a function or cannot import its test key.
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	if err := osslsetup.Init(fileName()); err != nil {
		return err
	}
	if !openssl.SupportsRSAPSS(crypto.SHA256) {
		return errors.New("OpenSSL's configuration provides no RSA-PSS signatures")
	}
	return nil
}

// fileName returns the first version of libcrypto that is installed, because Init can be tried only once. If there is none, it returns the
// usual name, for the error message. deploy/packages/nfpm.yaml depends on the same versions.
func fileName() string {
	names := []string{"libcrypto.so.3", "libcrypto.so.4", "libcrypto.so.1.1"}
	for _, name := range names {
		if exists, _ := osslsetup.CheckVersion(name); exists {
			return name
		}
	}
	return names[0]
}

// importKey copies a key with two primes into libcrypto. The binding frees the copy in a finalizer.
func importKey(k *rsa.PrivateKey) (signFunc, error) {
	crt := k.Precomputed
	imported, err := openssl.NewPrivateKeyRSA(bbig.Enc(k.N), openssl.BigInt{uint(k.E)}, bbig.Enc(k.D),
		bbig.Enc(k.Primes[0]), bbig.Enc(k.Primes[1]), bbig.Enc(crt.Dp), bbig.Enc(crt.Dq), bbig.Enc(crt.Qinv))
	if err != nil {
		return nil, err
	}
	return func(digest []byte, opts crypto.SignerOpts) ([]byte, error) {
		if pss, ok := opts.(*rsa.PSSOptions); ok {
			return openssl.SignRSAPSS(imported, pss.Hash, digest, pss.SaltLength)
		}
		return openssl.SignRSAPKCS1v15(imported, opts.HashFunc(), digest)
	}, nil
}

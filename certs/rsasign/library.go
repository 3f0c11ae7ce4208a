package rsasign

import (
	"crypto"
	"crypto/fips140"
	"crypto/rsa"
	"errors"
	"log/slog"
	"strings"
	"sync"
)

// system loads OpenSSL's libcrypto on first use, so that a process without RSA keys spends no memory on it.
var system = sync.OnceValue(func() *library {
	if fips140.Enabled() { // Private keys must stay inside Go's validated module.
		return &library{status: Status{Signer: "Go in FIPS mode"}}
	}
	return load()
})

// Status says what computes RSA signatures in this process.
type Status struct {
	Signer string // "Go", "Go in FIPS mode", or the library, such as "OpenSSL 3.0.19"
	Err    error  // why a build with the tag libcrypto cannot use the library
}

// InUse reports what computes RSA signatures. It loads the library if necessary.
func InUse() Status { return system().status }

// Wrap returns a key for tls.Certificate that signs with libcrypto. It returns the key itself if that is not an RSA key, or if Go has to
// sign. The first failure of the library in this process is logged.
//
// libcrypto's copy of the key is erased and freed when the garbage collector finds the result unreachable. There is no Close, because
// handshakes may still use a key after a reload has replaced it.
func Wrap(key crypto.PrivateKey, log *slog.Logger) crypto.PrivateKey {
	if private, ok := key.(*rsa.PrivateKey); ok {
		return system().wrap(private, log)
	}
	return key
}

// library is libcrypto, or the reason for its absence.
type library struct {
	status    Status
	importKey func(*rsa.PrivateKey) (signFunc, error) // nil if Go signs
	warned    sync.Once
}

// signFunc signs a digest with one key, as crypto.Signer does.
type signFunc func(digest []byte, opts crypto.SignerOpts) ([]byte, error)

// wrap returns a signer that uses libcrypto, or private itself if Go has to sign.
func (l *library) wrap(private *rsa.PrivateKey, log *slog.Logger) crypto.Signer {
	if l.status.Err != nil {
		l.warn(log, "libcrypto cannot be used; Go computes RSA signatures, which is slower", l.status.Err)
	}
	// The binding only imports keys with two primes. Small keys are left to crypto/rsa, which refuses them, so that builds with and without
	// libcrypto accept the same keys.
	if l.importKey == nil || len(private.Primes) != 2 || private.N.BitLen() < minKeyBits {
		return private
	}
	sign, err := l.importKey(private)
	k := &key{private: private, sign: sign, library: l, log: log}
	if err == nil {
		err = k.selfTest()
	}
	if err != nil {
		l.warn(log, "libcrypto cannot use an RSA key; Go computes its signatures, which is slower", err)
		return private
	}
	return k
}

// warn logs only once, because clients can cause a failure in every handshake.
func (l *library) warn(log *slog.Logger, message string, err error) {
	l.warned.Do(func() { log.Warn(message, "error", oneLine(err)) })
}

// oneLine joins the lines of OpenSSL's error queue.
func oneLine(err error) error {
	return errors.New(strings.Join(strings.Fields(err.Error()), " "))
}

//go:build libcrypto && linux

package rsasign

import (
	"crypto"
	"crypto/rsa"
	_ "crypto/sha512" // for crypto.SHA384 and crypto.SHA512
	"iter"
	"runtime"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// wrapped returns a key that libcrypto signs with. The test fails if Go has to sign instead.
func wrapped(t *testing.T, bits int) crypto.Signer {
	t.Helper()
	l := load()
	must.Succeed(t, l.status.Err)
	log, text := newLog()
	t.Cleanup(func() {
		if text.Len() > 0 {
			t.Errorf("Go had to sign:\n%s", text)
		}
	})
	return l.wrap(newKey(t, bits), log).(*key)
}

func TestLibcryptoSignsWithEverySchemeOfTLS(t *testing.T) {
	signer := wrapped(t, 2048)
	for _, hash := range []crypto.Hash{crypto.SHA256, crypto.SHA384, crypto.SHA512} {
		must.Succeed(t, signAndVerify(signer, hash))
		must.Succeed(t, signAndVerify(signer, &rsa.PSSOptions{SaltLength: rsa.PSSSaltLengthEqualsHash, Hash: hash}))
	}
	must.Succeed(t, signAndVerify(signer, crypto.MD5SHA1)) // TLS 1.0 and 1.1
}

// As in event loops, several threads resume coroutines that share a key, while the garbage collector shrinks their stacks.
func TestLibcryptoSignsInCoroutines(t *testing.T) {
	signer := wrapped(t, 1024)
	var loops sync.WaitGroup
	for range 4 {
		loops.Go(func() {
			next, stop := iter.Pull(func(yield func(error) bool) {
				for yield(signAndVerify(signer, &rsa.PSSOptions{Hash: crypto.SHA256})) {
				}
			})
			defer stop()
			for range 50 {
				if err, _ := next(); err != nil {
					t.Error(err)
				}
				runtime.GC()
			}
		})
	}
	loops.Wait()
}

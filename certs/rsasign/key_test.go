package rsasign

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func newKey(t *testing.T, bits int) *rsa.PrivateKey {
	t.Helper()
	private, err := rsa.GenerateKey(rand.Reader, bits)
	must.Succeed(t, err)
	return private
}

func newLog() (*slog.Logger, *bytes.Buffer) {
	var text bytes.Buffer
	return slog.New(slog.NewTextHandler(&text, nil)), &text
}

func wantOneLine(t *testing.T, log *bytes.Buffer, want string) {
	t.Helper()
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, want) {
		t.Errorf("want one line with %q in the log:\n%s", want, text)
	}
}

// signAndVerify returns an error unless the signer returns a valid signature.
func signAndVerify(signer crypto.Signer, opts crypto.SignerOpts) error {
	digest := make([]byte, opts.HashFunc().Size())
	rand.Read(digest)
	signature, err := signer.Sign(rand.Reader, digest, opts)
	if err != nil {
		return err
	}
	public := signer.Public().(*rsa.PublicKey)
	if pss, ok := opts.(*rsa.PSSOptions); ok {
		return rsa.VerifyPSS(public, pss.Hash, digest, signature, pss)
	}
	return rsa.VerifyPKCS1v15(public, opts.HashFunc(), digest, signature)
}

// withoutSHA1 returns a library that refuses SHA-1, and counts its signatures.
func withoutSHA1(signatures *int) *library {
	return &library{importKey: func(private *rsa.PrivateKey) (signFunc, error) {
		return func(digest []byte, opts crypto.SignerOpts) ([]byte, error) {
			if opts == crypto.SHA1 {
				return nil, errors.New("invalid\ndigest")
			}
			*signatures++
			return private.Sign(rand.Reader, digest, opts)
		}, nil
	}}
}

func TestGoSignsWhatTheLibraryRefuses(t *testing.T) {
	log, text := newLog()
	var signatures int
	signer := withoutSHA1(&signatures).wrap(newKey(t, 1024), log)
	signatures = 0
	for _, hash := range []crypto.Hash{crypto.SHA1, crypto.SHA256, crypto.SHA1, crypto.SHA256} {
		must.Succeed(t, signAndVerify(signer, hash))
	}
	if signatures != 2 {
		t.Errorf("the library computed %d signatures, want 2", signatures)
	}
	wantOneLine(t, text, "invalid digest")
}

func TestKeysStayWithGoIfTheLibraryFails(t *testing.T) {
	private := newKey(t, 1024)
	wrong := func([]byte, crypto.SignerOpts) ([]byte, error) { return make([]byte, private.Size()), nil }
	for reason, l := range map[string]*library{
		"no such file":       {status: Status{Err: errors.New("no such file")}},
		"key too small":      {importKey: func(*rsa.PrivateKey) (signFunc, error) { return nil, errors.New("key too small") }},
		"verification error": {importKey: func(*rsa.PrivateKey) (signFunc, error) { return wrong, nil }},
	} {
		log, text := newLog()
		for range 2 {
			if l.wrap(private, log) != crypto.Signer(private) {
				t.Errorf("%s: the key was wrapped", reason)
			}
		}
		wantOneLine(t, text, reason)
	}
}

func TestUnusualKeysStayWithGo(t *testing.T) {
	t.Setenv("GODEBUG", "rsa1024min=0")
	threePrimes := newKey(t, 1024)
	threePrimes.Primes = append(threePrimes.Primes, threePrimes.Primes[0])
	log, text := newLog()
	for name, private := range map[string]*rsa.PrivateKey{"512 bits": newKey(t, 512), "three primes": threePrimes} {
		if withoutSHA1(new(int)).wrap(private, log) != crypto.Signer(private) {
			t.Errorf("a key with %s was wrapped", name)
		}
	}
	if _, ok := Wrap(ed25519.PrivateKey{}, log).(ed25519.PrivateKey); !ok {
		t.Error("an Ed25519 key was wrapped")
	}
	if text.Len() > 0 {
		t.Errorf("unexpected log:\n%s", text)
	}
}

func TestAWrappedKeyDecrypts(t *testing.T) {
	private := newKey(t, 1024)
	log, _ := newLog()
	ciphertext, err := rsa.EncryptOAEP(sha256.New(), rand.Reader, &private.PublicKey, []byte("secret"), nil)
	must.Succeed(t, err)
	got, err := withoutSHA1(new(int)).wrap(private, log).(crypto.Decrypter).Decrypt(rand.Reader, ciphertext, &rsa.OAEPOptions{Hash: crypto.SHA256})
	if string(got) != "secret" {
		t.Errorf("got %q, %v", got, err)
	}
}

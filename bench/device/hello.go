package device

import (
	"crypto/sha256"
	"crypto/tls"
	"errors"

	"golang.org/x/crypto/cryptobyte"
)

// Types of handshake messages and of extensions (RFC 8446 sections 4 and 4.2).
const (
	clientHello      = 1
	newSessionTicket = 4
	finished         = 20

	serverName          = 0
	supportedGroups     = 10
	signatureAlgorithms = 13
	preSharedKey        = 41
	supportedVersions   = 43
	pskModes            = 45
	keyShare            = 51
)

// Hello is a ClientHello that offers AES-128-GCM and X25519. Any number of connections may use it, also concurrently.
type Hello struct {
	name    string
	message []byte
	early   []byte // the early secret if the server accepts the ticket
}

// NewHello returns the hello of a full handshake with a server name.
func NewHello(name string) *Hello { return &Hello{name: name, message: encodeHello(name, nil)} }

// withTicket returns the hello that resumes a session (RFC 8446 section 4.2.11).
func (h *Hello) withTicket(ticket, key []byte) *Hello {
	resuming := &Hello{name: h.name, message: encodeHello(h.name, ticket), early: extract(nil, key)}
	const binderLengths = 2 + 1
	binder := len(resuming.message) - sha256.Size
	covered := sha256.Sum256(resuming.message[:binder-binderLengths])
	copy(resuming.message[binder:], verifyData(derive(resuming.early, "res binder"), covered[:]))
	return resuming
}

// encodeHello leaves the binder of a ticket empty. ticket may be nil.
func encodeHello(name string, ticket []byte) []byte {
	var b cryptobyte.Builder
	b.AddUint8(clientHello)
	b.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) {
		b.AddUint16(tls.VersionTLS12)
		b.AddBytes(make([]byte, 32+1)) // the random, and no session id
		b.AddBytes(list(numbers(tls.TLS_AES_128_GCM_SHA256)))
		b.AddBytes([]byte{1, 0}) // no compression
		b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) {
			extension := func(kind uint16, data ...byte) {
				b.AddUint16(kind)
				b.AddBytes(list(data))
			}
			basePoint := [32]byte{9}
			extension(serverName, list(append([]byte{0}, list([]byte(name))...))...)
			extension(supportedGroups, list(numbers(uint16(tls.X25519)))...)
			extension(signatureAlgorithms, list(numbers(uint16(tls.ECDSAWithP256AndSHA256), uint16(tls.PSSWithSHA256)))...)
			extension(supportedVersions, append([]byte{2}, numbers(tls.VersionTLS13)...)...)
			extension(pskModes, 1, 1) // with a key exchange
			extension(keyShare, list(append(numbers(uint16(tls.X25519)), list(basePoint[:])...))...)
			if ticket != nil {
				identity, binder := append(list(ticket), 0, 0, 0, 0), [1 + sha256.Size]byte{sha256.Size}
				extension(preSharedKey, append(list(identity), list(binder[:])...)...)
			}
		})
	})
	return b.BytesOrPanic()
}

// list returns data after its length.
func list(data []byte) []byte { return append(numbers(uint16(len(data))), data...) }

func numbers(all ...uint16) (b []byte) {
	for _, n := range all {
		b = append(b, byte(n>>8), byte(n))
	}
	return b
}

// decodeServerHello returns the server's key share, and whether it has accepted the ticket.
func decodeServerHello(message cryptobyte.String) (share []byte, resumed bool, err error) {
	var session, extensions, data cryptobyte.String
	ok := message.Skip(4+2+32) && message.ReadUint8LengthPrefixed(&session) && message.Skip(2+1) && message.ReadUint16LengthPrefixed(&extensions)
	for kind := uint16(0); ok && extensions.ReadUint16(&kind) && extensions.ReadUint16LengthPrefixed(&data); {
		resumed = resumed || kind == preSharedKey
		if kind == keyShare && data.Skip(2+2) {
			share = data
		}
	}
	if len(share) != 32 {
		return nil, false, errors.New("the ServerHello has no X25519 key share")
	}
	return share, resumed, nil
}

// decodeTicket decodes a NewSessionTicket message.
func decodeTicket(message cryptobyte.String) (nonce, ticket cryptobyte.String, ok bool) {
	ok = message.Skip(4+4+4) && message.ReadUint8LengthPrefixed(&nonce) && message.ReadUint16LengthPrefixed(&ticket)
	return nonce, ticket, ok
}

package relay

import (
	"bytes"
	"crypto/tls"

	"golang.org/x/crypto/cryptobyte"
)

// Package record needs the master secret to take over a TLS 1.2 connection. A resumed session keeps its master secret, but crypto/tls logs
// it only in full handshakes. So mqedge adds the secret to SessionState.Extra, both in clients' tickets and in the cache for endpoints.
//
// Sessions from earlier builds, and from connections that stayed with crypto/tls, lack that entry. Their secret is read from Go's encoding
// of the session instead. The entry is still preferred and always written, because Go may change its encoding, and released versions of
// mqedge read only the entry.

// masterEntry is the prefix of the entry in SessionState.Extra, which may have other entries.
const masterEntry = "mqedge tls12 "

// addMasterTo adds the master secret to a new session, if it is known.
func (s *secrets) addMasterTo(session *tls.SessionState) {
	if s.master != nil {
		session.Extra = append(session.Extra, append([]byte(masterEntry), s.master...))
	}
}

// readMasterFrom gets the master secret from a session that may be resumed. If it is not resumed, the key log replaces the secret.
func (s *secrets) readMasterFrom(session *tls.SessionState) {
	s.offered = session
	for _, entry := range session.Extra {
		if master, ok := bytes.CutPrefix(entry, []byte(masterEntry)); ok {
			s.master = master
		}
	}
}

// recoverMaster reads the master secret from the offered session, if neither SessionState.Extra nor the key log had it. Encoding a
// session takes time, so it is not called for TLS 1.3.
func (s *secrets) recoverMaster() {
	if s.master == nil && s.offered != nil {
		s.master = encodedMaster(s.offered)
	}
}

// encodedMaster returns the master secret in the encoding of a TLS 1.2 session, or nil. If Go changes the encoding, the
// result may be wrong. It then fails to decrypt Finished in [secrets.switchRecords], and crypto/tls keeps the records.
func encodedMaster(session *tls.SessionState) []byte {
	const secretAt = 2 + 1 + 2 + 8 // The version, type, cipher suite and time come first; see ticket.go in crypto/tls.
	encoded, err := session.Bytes()
	if err != nil {
		return nil
	}
	var master cryptobyte.String
	if s := cryptobyte.String(encoded); !s.Skip(secretAt) || !s.ReadUint8LengthPrefixed(&master) {
		return nil
	}
	return master
}

// sessionCache wraps the shared cache for one connection to an endpoint. It stores the master secret in sessions, and reads it back.
type sessionCache struct {
	tls.ClientSessionCache
	secrets *secrets
}

func (c sessionCache) Put(key string, state *tls.ClientSessionState) {
	if _, session, _ := state.ResumptionState(); session != nil {
		c.secrets.addMasterTo(session)
	}
	c.ClientSessionCache.Put(key, state)
}

func (c sessionCache) Get(key string) (*tls.ClientSessionState, bool) {
	state, ok := c.ClientSessionCache.Get(key)
	if _, session, _ := state.ResumptionState(); session != nil {
		c.secrets.readMasterFrom(session)
	}
	return state, ok
}

package certs

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"slices"
	"sync"
	"time"
)

const (
	defaultRotation = 12 * time.Hour
	oldKeys         = 2 // How many previous keys still decrypt tickets.
)

// Tickets holds the keys that encrypt the session tickets of one listener. Pass it to each [Store] of that listener, across reloads.
// Then sessions resume across stores, unless the new store has other rules for client certificates.
//
// There are two kinds of keys:
//   - Own keys are random, and only in memory. The newest three are kept, so by default a ticket lasts 24 to 36 hours.
//   - Shared keys are derived from [SharedSecrets], and are the same on all mqedge instances that have a listener of this name.
//
// All keys decrypt tickets. The shared key for the current [TicketPeriod] encrypts them if there is one, and otherwise the newest own key.
type Tickets struct {
	interval time.Duration
	listener string
	shared   *SharedSecrets // nil: none

	mu         sync.Mutex
	ownKeys    [][32]byte // newest first
	rotated    time.Time
	generation uint64 // Counts the rebuilds of allKeys, so that a Store notices them. 0 forces a rebuild.

	secrets *[]SharedSecret // the secrets that allKeys was built from
	period  int64           // the period that allKeys was built for
	allKeys [][32]byte      // own and shared keys, the encrypting key first
}

// NewTickets returns keys that are rotated at this interval; zero means 12 hours. [Store.Run] drives the rotation.
func NewTickets(every time.Duration) *Tickets {
	if every <= 0 {
		every = defaultRotation
	}
	return &Tickets{interval: every, ownKeys: [][32]byte{newKey()}, rotated: time.Now()}
}

// NewSharedTickets returns the keys of a listener whose sessions also resume in other processes.
func NewSharedTickets(listener string, shared *SharedSecrets) *Tickets {
	t := NewTickets(0)
	t.listener, t.shared = listener, shared
	return t
}

// TicketKeys are the keys that an upgrade passes to the next process. They are secret.
type TicketKeys struct {
	Keys    [][]byte  `json:"keys"`
	Rotated time.Time `json:"rotated"`
}

// Keys returns the listener's own keys, newest first. It omits the shared keys, which the next process derives from the secrets. A copy
// would stay in use there after its secret was removed.
func (t *Tickets) Keys() TicketKeys {
	t.at(time.Now()) // Rotates the own keys if that is due.
	t.mu.Lock()
	defer t.mu.Unlock()
	out := TicketKeys{Rotated: t.rotated.Round(0)}
	for _, key := range t.ownKeys {
		out.Keys = append(out.Keys, key[:])
	}
	return out
}

// Restore replaces the listener's own keys with the first three valid keys of another process. Call it before the keys are used.
func (t *Tickets) Restore(k TicketKeys) {
	var keys [][32]byte
	for _, key := range k.Keys {
		if len(key) == 32 && len(keys) <= oldKeys {
			keys = append(keys, [32]byte(key))
		}
	}
	if len(keys) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ownKeys, t.generation = keys, 0
	if now := time.Now(); k.Rotated.Before(now) {
		t.rotated = now.Add(-now.Sub(k.Rotated)) // k.Rotated, with a monotonic clock reading
	}
}

// at rotates the own keys if that is due, and returns the keys for this time and their generation.
func (t *Tickets) at(now time.Time) ([][32]byte, uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	rotated := false
	if due := now.Sub(t.rotated) / t.interval; due > 0 {
		t.rotated = t.rotated.Add(due * t.interval)
		rotated = true
		fresh := make([][32]byte, min(due, 1+oldKeys)) // after a long sleep all keys are replaced
		for i := range fresh {
			fresh[i] = newKey()
		}
		t.ownKeys = slices.Concat(fresh, t.ownKeys)
		t.ownKeys = t.ownKeys[:min(len(t.ownKeys), 1+oldKeys)]
	}
	secrets, period := (*[]SharedSecret)(nil), int64(0)
	if t.shared != nil {
		secrets, period = t.shared.current.Load(), TicketPeriod(now)
	}
	if rotated || t.generation == 0 || secrets != t.secrets || period != t.period {
		t.generation++
		t.secrets, t.period, t.allKeys = secrets, period, t.merged(secrets, period)
	}
	return t.allKeys, t.generation
}

// merged returns the value for allKeys.
func (t *Tickets) merged(secrets *[]SharedSecret, period int64) [][32]byte {
	if secrets == nil {
		return t.ownKeys
	}
	shared, canEncrypt := sharedKeys(*secrets, t.listener, period)
	if canEncrypt {
		return slices.Concat(shared, t.ownKeys)
	}
	return slices.Concat(t.ownKeys, shared)
}

func newKey() (key [32]byte) {
	rand.Read(key[:]) // never fails: see crypto/rand
	return key
}

// bindKeys mixes a scope (the client_auth mode and the CAs) into each key, so that a ticket cannot be decrypted in a different scope.
func bindKeys(keys [][32]byte, scope []byte) [][32]byte {
	bound := make([][32]byte, len(keys))
	for i, key := range keys {
		mac := hmac.New(sha256.New, key[:])
		mac.Write(scope)
		mac.Sum(bound[i][:0])
	}
	return bound
}

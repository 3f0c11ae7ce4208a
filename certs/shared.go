package certs

import (
	"slices"
	"strconv"
	"sync/atomic"
	"time"
)

// A client can resume its TLS session at another edge (mqedge instance) only if both edges have the same session ticket keys. So the edges
// can share a secret for each 12-hour period, and derive that period's keys from it. [Options].TicketKeysFile is the alternative.

// maxShared is the maximum number of secrets that are used for one period. Normally there is one. There are more if several edges have each
// created a secret before hearing of the others.
const maxShared = 4

// SharedSecret is the secret of one period. Edges exchange it by gossip.
type SharedSecret struct {
	Period int64 // see TicketPeriod
	Value  [32]byte
}

// SharedSecrets are the secrets that this process currently shares with others. The zero value is ready to use.
//
// A secret reveals nothing about the keys of other periods. Once all processes have deleted a secret, the tickets of its period cannot be
// decrypted.
type SharedSecrets struct {
	current atomic.Pointer[[]SharedSecret]
}

// TicketPeriod returns the number of the 12-hour period at a time.
func TicketPeriod(at time.Time) int64 { return at.Unix() / int64(defaultRotation/time.Second) }

// PeriodStart returns the beginning of a period.
func PeriodStart(period int64) time.Time {
	return time.Unix(period*int64(defaultRotation/time.Second), 0)
}

// Set replaces the secrets. If there are several for one period, the first encrypts tickets and the first four decrypt them, so all
// processes should have them in the same order. Each running [Store] applies them within a second.
func (s *SharedSecrets) Set(secrets []SharedSecret) {
	if previous := s.current.Load(); previous != nil && slices.Equal(*previous, secrets) {
		return
	}
	secrets = slices.Clone(secrets)
	s.current.Store(&secrets)
}

// sharedKeys returns a listener's ticket keys for a period, the two previous periods, and the next period, since another host's clock may
// be ahead. canEncrypt reports whether the first key belongs to the given period, and so may encrypt tickets.
func sharedKeys(secrets []SharedSecret, listener string, period int64) (keys [][32]byte, canEncrypt bool) {
	for _, p := range []int64{period, period - 1, period - oldKeys, period + 1} {
		count := 0
		for _, s := range secrets {
			if s.Period != p || count == maxShared {
				continue
			}
			count++
			keys = append(keys, deriveFor(s.Value[:], strconv.FormatInt(p, 10)+" of "+listener))
		}
		if p == period {
			canEncrypt = count > 0
		}
	}
	return keys, canEncrypt
}

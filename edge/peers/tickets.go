package peers

import (
	"cmp"
	"context"
	"crypto/rand"
	mathrand "math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/records"
)

// Edges derive the keys of TLS session tickets from shared secrets, so that a client can resume at any edge. Each 12-hour period has its
// own secret.

const (
	secretCheckInterval = time.Minute
	peerWaitTimeout     = 10 * time.Second // How long to wait for other members, which may already have a secret or a certificate.
	secretAhead         = 6 * time.Hour    // How early the secret of the next period is made, so that all edges get it in time.
)

// TicketSecrets returns the secrets that listeners derive the keys of session tickets from. The state keeps them up to date.
func (s *State) TicketSecrets() *certs.SharedSecrets { return &s.secrets }

// shareTickets keeps s.secrets up to date until ctx ends. If a listener of this edge uses the secrets, it also creates missing ones.
func (s *State) shareTickets(ctx context.Context, node *gossip.Node, listenerUsesSecrets bool) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		watchRecords(ctx, node.Records(), KindTickets, func(list []records.Record) { s.secrets.Set(decodeSecrets(list)) })
	})
	if !listenerUsesSecrets {
		return
	}
	select {
	case <-ctx.Done():
	case <-node.Joined():
	case <-time.After(peerWaitTimeout):
	}
	for ctx.Err() == nil {
		for _, period := range missingSecrets(activeRecords(node.Records(), KindTickets), time.Now()) {
			if err := makeSecret(node, period, time.Now()); err != nil {
				s.options.Log.Warn("cannot share the session ticket secret with other edges", "error", err)
			}
		}
		beat.Sleep(ctx, secretCheckInterval/2+mathrand.N(secretCheckInterval)) // The jitter separates edges that start together.
	}
}

// missingSecrets returns the periods that need a new secret now.
func missingSecrets(list []records.Record, now time.Time) (missing []int64) {
	current := certs.TicketPeriod(now)
	needed := []int64{current}
	if next := current + 1; certs.PeriodStart(next).Sub(now) < secretAhead {
		needed = append(needed, next)
	}
	known := decodeSecrets(list)
	for _, period := range needed {
		if !slices.ContainsFunc(known, func(s certs.SharedSecret) bool { return s.Period == period }) {
			missing = append(missing, period)
		}
	}
	return missing
}

// makeSecret publishes a new secret. The record's key contains the member's name: if two members make a secret for the same period,
// neither replaces the other, and the tickets of both can be decrypted.
func makeSecret(node *gossip.Node, period int64, now time.Time) error {
	secret := make([]byte, 32)
	rand.Read(secret) // This never fails; see crypto/rand.
	// The secret still decrypts tickets for two periods after its own. The extra hour is for clocks that are behind.
	expires := certs.PeriodStart(period + 3).Add(time.Hour)
	_, err := writeSecret(node.Records(), KindTickets, strconv.FormatInt(period, 10)+" "+node.Name(), secret, expires.Sub(now))
	return err
}

// decodeSecrets returns the secrets oldest first, in the same order on every edge. If a period has several secrets, the first encrypts new
// tickets. The oldest suits that best, because most edges have it.
func decodeSecrets(list []records.Record) []certs.SharedSecret {
	list = slices.Clone(list)
	slices.SortFunc(list, func(a, b records.Record) int {
		return cmp.Or(cmp.Compare(a.Stamp, b.Stamp), strings.Compare(a.Key, b.Key))
	})
	var secrets []certs.SharedSecret
	for _, r := range list {
		number, _, _ := strings.Cut(r.Key, " ")
		period, err := strconv.ParseInt(number, 10, 64)
		if err == nil && len(r.Value) == 32 {
			secrets = append(secrets, certs.SharedSecret{Period: period, Value: [32]byte(r.Value)})
		}
	}
	return secrets
}

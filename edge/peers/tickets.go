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

const (
	secretInterval = time.Minute      // between two looks for missing secrets
	meetTimeout    = 10 * time.Second // for other members that may have the secrets already
	secretAhead    = 6 * time.Hour    // how early the secret of the next period is made, so that all edges get it in time
)

// TicketSecrets returns the secrets that listeners derive the keys of session tickets from. The state keeps them up to date.
func (s *State) TicketSecrets() *certs.SharedSecrets { return &s.secrets }

// shareTickets uses the secrets that members share. If one is missing and needed, it makes it.
func (s *State) shareTickets(ctx context.Context, node *gossip.Node, needed bool) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		follow(ctx, node.Records(), KindTickets, func(list []records.Record) { s.secrets.Set(decodeSecrets(list)) })
	})
	if !needed {
		return
	}
	select {
	case <-ctx.Done():
	case <-node.Joined():
	case <-time.After(meetTimeout):
	}
	for ctx.Err() == nil {
		for _, period := range missingSecrets(applying(node.Records(), KindTickets), time.Now()) {
			if err := makeSecret(node, period, time.Now()); err != nil {
				s.options.Log.Warn("cannot share the session ticket secret with other edges", "error", err)
			}
		}
		beat.Sleep(ctx, secretInterval/2+mathrand.N(secretInterval)) // edges that start together do not look at the same time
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

// makeSecret shares a new secret. Its key contains the member's name: if two members make one for the same period, neither replaces the
// other, and tickets of both stay readable.
func makeSecret(node *gossip.Node, period int64, now time.Time) error {
	secret := make([]byte, 32)
	rand.Read(secret)                                    // never fails: see crypto/rand
	ends := certs.PeriodStart(period + 3).Add(time.Hour) // two more periods read with it; the hour is for clocks that are behind
	_, err := writeSecret(node.Records(), KindTickets, strconv.FormatInt(period, 10)+" "+node.Name(), secret, ends.Sub(now))
	return err
}

// decodeSecrets returns the secrets in the same order on every edge. The first of a period writes tickets: it is the oldest, which most
// edges have.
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

package peers

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/records"
)

// Edges that serve the same names coordinate their ACME orders through gossip records. A claim is a lock that lets one edge order a
// certificate. An answer is the response to a challenge, which every edge needs, because the CA may connect to any of them.

const (
	claimTTL    = 6 * time.Minute // A little more than an order may take.
	claimWindow = time.Second     // How long an edge waits for competing claims to arrive.
	answerTTL   = 10 * time.Minute
	ordersTTL   = 24 * time.Hour // Longer than any pause between orders.
)

// Claim implements [acme.Peers]. It acquires the right to order a certificate; ok is false if another edge has it. The oldest claim of a
// live member wins. Claims from this host do not compete, because its processes share a state directory.
func (s *State) Claim(ctx context.Context, id string) (release func(), ok bool) {
	node := s.certificateNode()
	if node == nil {
		return func() {}, true
	}
	select {
	case <-ctx.Done():
		return nil, false
	case <-node.Joined():
	case <-time.After(peerWaitTimeout):
	}
	s.awaitCertificate(ctx, node, id)
	afterAllClaims := records.Record{Stamp: math.MaxUint64}
	if otherHostHasClaim := claimedBefore(node, id, afterAllClaims); otherHostHasClaim {
		return nil, false
	}
	key := id + " " + node.Name()
	release = func() {
		s.announceCertificates(node) // The next edge that gets the claim must know that there is a new certificate.
		deleteSecret(node.Records(), KindClaim, key)
	}
	claim, err := writeSecret(node.Records(), KindClaim, key, []byte{1}, claimTTL)
	if err != nil {
		s.options.Log.Warn("cannot announce the certificate order; other edges may order the same certificate", "certificate", id, "error", err)
		return release, true
	}
	beat.Sleep(ctx, claimWindow)
	if claimedBefore(node, id, claim) {
		release()
		return nil, false
	}
	s.awaitCertificate(ctx, node, id) // Another edge may have finished an order in the meantime.
	return release, true
}

// claimedBefore reports whether another host has an older claim to a certificate. Equal stamps are common, because a pause between orders
// ends in the same millisecond on all edges. The names of the members then decide.
func claimedBefore(node *gossip.Node, id string, claim records.Record) bool {
	ownHost := records.Record{Owner: node.Name()}.Host()
	var gone []string
	for _, m := range node.Members() {
		if !m.Alive {
			gone = append(gone, m.Name)
		}
	}
	return slices.ContainsFunc(activeRecords(node.Records(), KindClaim), func(r records.Record) bool {
		return strings.HasPrefix(r.Key, id+" ") && r.Host() != ownHost && claim.After(r) && !slices.Contains(gone, r.Owner)
	})
}

// Series implements [acme.Peers]. It returns the edges' common history of recent orders for a certificate.
func (s *State) Series(id string) acme.Series {
	var series acme.Series
	if node := s.certificateNode(); node != nil {
		if r, known := node.Records().Get(KindOrders, id, false, time.Now()); known && json.Unmarshal(r.Value, &series) == nil {
			return series
		}
	}
	return acme.Series{}
}

// ShareSeries implements [acme.Peers].
func (s *State) ShareSeries(id string, series acme.Series) {
	node := s.certificateNode()
	if node == nil {
		return
	}
	value, err := json.Marshal(series)
	if err == nil {
		_, err = writeSecret(node.Records(), KindOrders, id, value, ordersTTL)
	}
	if err != nil {
		s.options.Log.Warn("cannot share the history of certificate orders; other edges may order the same certificate too soon", "certificate", id, "error", err)
	}
}

// Answer implements [acme.Peers]. It publishes a certificate's pending challenges with their answers, and deletes earlier ones.
func (s *State) Answer(id string, challenges []acme.Challenge) error {
	node := s.certificateNode()
	if node == nil {
		return nil
	}
	current := make(map[string]bool)
	for _, c := range challenges {
		key := id + " " + c.Token
		current[key] = true
		if _, known := node.Records().Get(KindAnswer, key, false, time.Now()); known {
			continue
		}
		value, err := json.Marshal(c)
		if err == nil {
			_, err = writeSecret(node.Records(), KindAnswer, key, value, answerTTL)
		}
		if err != nil {
			return fmt.Errorf("cannot share the ACME challenge with other edges: %w", err)
		}
	}
	for _, r := range activeRecords(node.Records(), KindAnswer) {
		if strings.HasPrefix(r.Key, id+" ") && !current[r.Key] {
			deleteSecret(node.Records(), KindAnswer, r.Key)
		}
	}
	return nil
}

// watchAnswers lets this edge answer the challenges of other edges' orders, until ctx ends.
func (s *State) watchAnswers(ctx context.Context, node *gossip.Node) {
	watchRecords(ctx, node.Records(), KindAnswer, func(list []records.Record) {
		var challenges []acme.Challenge
		for _, r := range list {
			var c acme.Challenge
			if json.Unmarshal(r.Value, &c) == nil {
				challenges = append(challenges, c)
			}
		}
		if err := s.options.Answers.SetPeerAnswers(challenges); err != nil {
			s.options.Log.Warn("cannot answer an ACME challenge", "error", err)
		}
	})
}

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

const (
	claimTTL     = 6 * time.Minute // a little more than an order may take
	claimSettles = time.Second     // for claims that others make at the same time
	answerTTL    = 10 * time.Minute
	ordersTTL    = 24 * time.Hour // longer than any pause between orders
)

// Claim implements [acme.Peers]. The oldest claim of a member that is alive wins. Claims of this host do not count: its processes have a common
// state folder.
func (s *State) Claim(ctx context.Context, id string) (release func(), ok bool) {
	node := s.certificateNode()
	if node == nil {
		return func() {}, true
	}
	select {
	case <-ctx.Done():
		return nil, false
	case <-node.Joined():
	case <-time.After(meetTimeout):
	}
	s.awaitCertificate(ctx, node, id)
	if claimedBefore(node, id, records.Record{Stamp: math.MaxUint64}) {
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
	beat.Sleep(ctx, claimSettles)
	if claimedBefore(node, id, claim) {
		release()
		return nil, false
	}
	s.awaitCertificate(ctx, node, id)
	return release, true
}

// claimedBefore reports whether another host has an older claim to a certificate. Equal stamps are common, because a pause between orders
// ends in the same millisecond on all edges. The names of the members then decide.
func claimedBefore(node *gossip.Node, id string, claim records.Record) bool {
	own := records.Record{Owner: node.Name()}.Host()
	var gone []string
	for _, m := range node.Members() {
		if !m.Alive {
			gone = append(gone, m.Name)
		}
	}
	return slices.ContainsFunc(applying(node.Records(), KindClaim), func(r records.Record) bool {
		return strings.HasPrefix(r.Key, id+" ") && r.Host() != own && claim.After(r) && !slices.Contains(gone, r.Owner)
	})
}

// Series implements [acme.Peers].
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

// Answer implements [acme.Peers].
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
	for _, r := range applying(node.Records(), KindAnswer) {
		if strings.HasPrefix(r.Key, id+" ") && !current[r.Key] {
			deleteSecret(node.Records(), KindAnswer, r.Key)
		}
	}
	return nil
}

// followAnswers lets this edge answer authorities that others have asked for certificates.
func (s *State) followAnswers(ctx context.Context, node *gossip.Node) {
	follow(ctx, node.Records(), KindAnswer, func(list []records.Record) {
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

package acme

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/mqedge/mqedge/internal/test/must"
)

// slowPeers makes the publication of challenges slow, as a busy disk does.
type slowPeers struct {
	alone
	answeredAt time.Time
}

func (p *slowPeers) Answer(string, []Challenge) error {
	synctest.Sleep(2 * propagationDelay)
	p.answeredAt = time.Now()
	return nil
}

func TestOtherEdgesGetTheWholeDelayToLearnAChallengeThatWasPublishedSlowly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, peers := idle(t, Options{Names: []string{"mqtt.example.com"}, StateDir: t.TempDir()}), new(slowPeers)
		c.peers = peers
		s, challenge := solver{newOrder(c)}, acme.Challenge{Type: acme.ChallengeTypeHTTP01, Token: "token"}
		must.Succeed(t, s.Present(t.Context(), challenge))
		must.Succeed(t, s.Wait(t.Context(), challenge))
		if got := time.Since(peers.answeredAt); got != propagationDelay {
			t.Errorf("the CA may validate %v after the other edges were told, want %v", got, propagationDelay)
		}
	})
}

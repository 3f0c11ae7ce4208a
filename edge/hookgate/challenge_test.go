package hookgate_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/exhook"
)

func (m *member) hooksOfChallenge() challenge.Hooks {
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hooks
}

func TestOnlyAnAuthenticationHookLetsAnotherMemberChallengeItsEndpoints(t *testing.T) {
	for name, test := range map[string]struct {
		seen exhook.Observation
		want bool
	}{
		"client.authenticate": {loaded(node), true},
		"client.authorize":    {exhook.Observation{Node: node, HooksKnown: true, ChecksClients: true, OnlyAuthorizes: true}, false},
		"message.publish":     {exhook.Observation{Node: node, HooksKnown: true}, false},
	} {
		twoMembers(t, func(t *testing.T, sidecar, edge *member) {
			sidecar.sees(test.seen)
			if got := edge.hooksOfChallenge().Authenticate; got != test.want {
				t.Errorf("with the hook %s, Authenticate = %v, want %v", name, got, test.want)
			}
		})
	}
}

func TestTheChallengeLearnsOfMissingHooksWithoutAMatchButNotOfAStoppedNode(t *testing.T) {
	alone(t, func(t *testing.T, m *member) {
		m.stopped.Store(true)
		m.sees(unloaded(node), unloaded("emqx@unknown.example"))
		time.Sleep(time.Minute)
		if got := m.hooksOfChallenge().Reports; len(got) != 1 || !got["checks emqx@unknown.example"].Missing {
			t.Errorf("reports = %v, want only the missing hooks of the unmatched node", got)
		}
	})
}

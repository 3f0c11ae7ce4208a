package fitness

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/proxy/probe"
)

func TestAReturningNodeMustNotAcceptAPasswordThatTheOthersRefuse(t *testing.T) {
	for results, want := range map[string]string{
		"accepted refused refused":    "n1 accepts a wrong password",
		"accepted refused unanswered": "n1 accepts a wrong password",
		"accepted refused":            "set upstreams.tcp.health.without_hooks: use",
		"accepted accepted accepted":  "",
		"accepted accepted refused":   "",
		"accepted unanswered":         "",
		"accepted":                    "",
		"refused accepted accepted":   "",
		"unsuitable refused refused":  "",
	} {
		wantFinding(t, results, AcceptsWrongPassword(challengeWith(results)), want)
	}
}

func TestAChallengeThatHasShownNothingIsNamed(t *testing.T) {
	for results, want := range map[string]string{
		"unanswered":                   "n1 has not answered",
		"accepted unanswered":          "no other node of upstream tcp has answered",
		"accepted unanswered accepted": "",
		"accepted":                     "",
		"refused":                      "",
		"unsuitable":                   "",
	} {
		wantFinding(t, results, Unanswered(challengeWith(results)), want)
	}
}

// challengeWith returns the results of the target n1 and of the other nodes in the upstream tcp. In another upstream, n2 has refused.
func challengeWith(results string) (c admin.Challenge) {
	for i, result := range strings.Fields(results) {
		node := maintenance.Endpoint{Upstream: "tcp", Node: fmt.Sprint("n", i+1)}
		c.Endpoints = append(c.Endpoints, admin.ChallengedEndpoint{Endpoint: node, Targeted: i == 0, Result: probe.ChallengeResult(result)})
	}
	otherUpstream := admin.ChallengedEndpoint{Upstream: "ws", Node: "n2", Result: probe.ChallengeRefused}
	c.Endpoints = append(c.Endpoints, otherUpstream)
	return c
}

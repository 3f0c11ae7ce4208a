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
	// Each key has the results of the target n1 and of the other nodes.
	for results, want := range map[string]string{
		"accepted refused refused":    "n1 accepts a wrong password",
		"accepted refused unanswered": "n1 accepts a wrong password",
		"accepted accepted accepted":  "",
		"accepted accepted refused":   "",
		"accepted unanswered":         "",
		"accepted":                    "",
		"refused accepted accepted":   "",
		"unsuitable refused refused":  "",
	} {
		var c admin.Challenge
		for i, result := range strings.Fields(results) {
			node := maintenance.Endpoint{Upstream: "tcp", Node: fmt.Sprint("n", i+1)}
			c.Endpoints = append(c.Endpoints, admin.ChallengedEndpoint{Endpoint: node, Targeted: i == 0, Result: probe.ChallengeResult(result)})
		}
		otherUpstream := admin.ChallengedEndpoint{Endpoint: maintenance.Endpoint{Upstream: "ws", Node: "n2"}, Result: probe.ChallengeRefused}
		c.Endpoints = append(c.Endpoints, otherUpstream)
		wantFinding(t, results, AcceptsWrongPassword(c), want)
	}
}

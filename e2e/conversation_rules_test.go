package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// documentedDifference is a way in which a step of a conversation may differ through mqedge.
type documentedDifference struct {
	page, quote string // Where the manual lists it.
	allows      func(direct, proxied observations) bool
}

var (
	// lateWill lets a step wait for the will of a persistent session. What is observed after that wait must be the same.
	lateWill = &documentedDifference{
		page: "reference/moves.md", quote: "one second later than it otherwise would",
		allows: slices.Equal[observations],
	}
	willCancelledByReturn = &documentedDifference{
		page: "reference/moves.md", quote: "if the client reconnects during the delay and resumes its session",
		allows: lacksOnlyTheWill,
	}
	willCancelledByTakeover = &documentedDifference{
		page: "reference/moves.md", quote: "resumes its session before EMQX has noticed that the old connection is dead",
		allows: lacksOnlyTheWill,
	}
	unreadableConnect = &documentedDifference{
		page: "reference/reasons.md", quote: "cannot read the client id or user name from the CONNECT packet",
		allows: func(direct, proxied observations) bool {
			return direct[0].subject == connectRefused && proxied[0].subject == connectionClosed
		},
	}
	unknownProtocolVersion = &documentedDifference{
		page: "reference/reasons.md", quote: "`malformed_connect`, for an unknown protocol version",
		allows: func(direct, proxied observations) bool {
			return direct[0].subject == connectRefused && proxied[0].details == "20 03 00 84 00" // CONNACK 0x84.
		},
	}
)

func lacksOnlyTheWill(direct, proxied observations) bool {
	return slices.Equal(slices.DeleteFunc(slices.Clone(direct), observation.isWill), proxied)
}

// addsWillDelay reports whether mqedge delays the will of a client, according to "Which clients move live" in reference/moves.md.
func (c *conversation) addsWillDelay(k clientKind) bool {
	if !k.will || k.willDelay > 0 {
		return false
	}
	return k.version == 5 || !k.persistent || c.sessionExpirySet
}

func TestTheManualListsEachDifferenceThatConversationsAllow(t *testing.T) {
	t.Parallel()
	for _, d := range []*documentedDifference{lateWill, willCancelledByReturn, willCancelledByTakeover, unreadableConnect, unknownProtocolVersion} {
		words := strings.Fields(string(must.Value(os.ReadFile("../docs/" + d.page))(t)))
		if !strings.Contains(strings.Join(words, " "), d.quote) {
			t.Errorf("%s does not say %q", d.page, d.quote)
		}
	}
}

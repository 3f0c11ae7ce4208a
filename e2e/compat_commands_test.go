package e2e

import (
	"strings"
	"testing"
)

// The previous release calls an edge too old, and mostly exits with 4, unless the edge's role record and its responses to commands have
// certain fields. The current version writes these fields only for that release, so no other test would miss them.
func TestCompatNoCommandOfEitherVersionFindsAnEdgeTooOld(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		s := newSite(t)
		asked, other := s.prepare(s.withNode()).withProgram(first), s.prepare(s.withNode()).withProgram(second)
		formCluster(asked, other)
		s.loseThirdMember(asked, other) // By then the edges also have each other's role records, which they do not demand of a new member.

		for _, program := range []string{first, second} {
			other.wantLogin("dev-7", "acme", true)
			for _, line := range []string{
				"forget host-3",
				"connections dev-7 --all-edges",
				"kick --username acme --listener mqtt --yes",
				"kick --client-id-prefix evil- --for 1h --yes",
				"rebalance emqx --force",
				"rebalance emqx --cancel",
				"drain n1 --dry-run",
				"drain n1 --unless-last --over 0s --wait",
				"enable n1",
				"drain n1 --force --over 0s --wait",
				"enable n1",
			} {
				out, errs, code := runVersion(t, program, append(strings.Fields(line), "--admin", asked.admin)...)
				if code != 0 || strings.Contains(strings.Join(strings.Fields(out+errs), " "), "too old") {
					t.Errorf("%s %s: exit code %d, want 0 and no edge that is too old:\n%s%s", program, line, code, out, errs)
				}
			}
		}
	})
}

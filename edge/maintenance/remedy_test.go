package maintenance

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

func TestTheRemedyOfADrainKeepsItsTargetPaceAndReach(t *testing.T) {
	s := snapshot{view: intent.View{Shared: true, Over: time.Minute}}
	for _, test := range []struct {
		target intent.Target
		how    intent.How
		want   Remedy
	}{
		{intent.Target{Node: "c@h"}, intent.How{Local: true}, Remedy{"mqedge drain c@h --local --force", "mqedge enable c@h --local"}},
		{intent.Target{Host: "h"}, intent.How{Over: new(time.Hour)}, Remedy{"mqedge drain --host h --over 1h0m0s --force", "mqedge enable --host h"}},
		{intent.Target{Upstream: "u", Endpoint: "[::1]:1"}, intent.How{}, Remedy{"mqedge drain u '[::1]:1' --force", "mqedge enable u '[::1]:1'"}},
	} {
		if got := s.drainRemedy(test.target, test.how); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}

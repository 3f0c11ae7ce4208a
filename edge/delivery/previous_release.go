package delivery

import (
	"time"

	"github.com/mqedge/mqedge/internal/problem"
)

// DateSplits completes o.Before after an upgrade from commit 021041bf, which hands over no [Judgement].OutsideRounds. The problems that it
// hands over show for how long each node has been outside.
func (o *Options) DateSplits(inherited []problem.Problem, now time.Time) {
	for name, j := range o.Before {
		if lacksRounds := j.Verdict == Outside && j.OutsideRounds == 0; !lacksRounds {
			continue
		}
		for _, p := range inherited {
			if p.Kind == problem.NodeOutsideCluster && p.Subject == problem.NodeSubject(name, o.Upstream) {
				j.OutsideRounds = max(int(now.Sub(p.Since)/time.Second), 0) // A round of that commit lasts a second.
				o.Before[name] = j
			}
		}
	}
}

package report

import (
	"fmt"
	"math"
	"strings"

	"github.com/mqedge/mqedge/bench/stats"
)

// Target is the figure that mqedge's median must equal or surpass. Further builds of nginx and HAProxy do not affect it.
type Target struct {
	Value      float64 `json:"value,omitempty"`
	BestPeer   bool    `json:"best_peer,omitempty"`   // The best median of nginx and HAProxy replaces Value.
	TimesNginx float64 `json:"times_nginx,omitempty"` // This multiple of the best median of nginx replaces Value.
	Strict     bool    `json:"strict,omitempty"`      // An equal figure misses the target.
}

// verdicts writes whether each build of mqedge meets the target.
func (s Scenario) verdicts(b *strings.Builder) {
	if s.Target == nil {
		return
	}
	target := s.target()
	for _, row := range s.Rows {
		if !row.isReference() {
			fmt.Fprintf(b, "\n%s %s.\n", row.Peer, s.verdict(stats.Median(row.values()), target))
		}
	}
}

// target returns NaN if the target depends on proxies that have no figure.
func (s Scenario) target() float64 {
	switch {
	case s.Target.BestPeer:
		return s.record(distribution())
	case s.Target.TimesNginx > 0:
		nginx, _ := s.best("nginx")
		return s.Target.TimesNginx * stats.Median(nginx.values())
	default:
		return s.Target.Value
	}
}

func (s Scenario) verdict(median, target float64) string {
	switch {
	case math.IsNaN(target):
		return "has no target, because there is no figure to compare with"
	case s.better(target, median), s.Target.Strict && median == target:
		return fmt.Sprintf("**misses** the target of %.2f %s", target, s.Unit)
	default:
		return fmt.Sprintf("meets the target of %.2f %s", target, s.Unit)
	}
}

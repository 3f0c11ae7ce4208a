package report

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/bench/stats"
)

// Target is the figure that mqedge's median must equal or surpass.
type Target struct {
	Value    float64 `json:"value,omitempty"`
	BestPeer bool    `json:"best_peer,omitempty"` // The best median of nginx and HAProxy replaces Value.
}

// verdicts writes whether each build of mqedge meets the target.
func (s Scenario) verdicts(b *strings.Builder) {
	if s.Target == nil {
		return
	}
	target := s.Target.Value
	if s.Target.BestPeer {
		target = s.record()
	}
	for _, row := range s.Rows {
		if !slices.Contains(References(), row.Family) {
			fmt.Fprintf(b, "\n%s %s.\n", row.Peer, s.verdict(stats.Median(row.values()), target))
		}
	}
}

func (s Scenario) verdict(median, target float64) string {
	switch {
	case math.IsNaN(target):
		return "has no target, because no other proxy has a figure"
	case s.better(target, median):
		return fmt.Sprintf("**misses** the target of %.2f %s", target, s.Unit)
	default:
		return fmt.Sprintf("meets the target of %.2f %s", target, s.Unit)
	}
}

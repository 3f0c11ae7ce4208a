package report

import (
	"maps"
	"slices"

	"github.com/mqedge/mqedge/bench/stats"
)

// shareNames returns the sorted names of the shares that were measured.
func (s Scenario) shareNames() []string {
	all := make(map[string]float64)
	for _, row := range s.Rows {
		for _, m := range row.Rounds {
			maps.Copy(all, m.Shares)
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// share formats the median of a share.
func (r Row) share(name string) string {
	return number(stats.Median(r.each(func(m Measurement) float64 { return m.Shares[name] })), "%.1f %%")
}

package report

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/bench/stats"
)

// smallest is the least figure that is not shown as zero. There is no ratio to less, such as the CPU time of an idle nginx.
const smallest = 0.001

// summary writes the table of bench/README.md: a row for each scenario and each configuration of mqedge in it. Further builds of nginx
// and HAProxy have columns and a ratio of their own.
func (r Report) summary(b *strings.Builder) {
	head := []string{"scenario", "figure", "mqedge", "best nginx", "best HAProxy", "ratio to the best"}
	further := furtherBuilds(r.Scenarios...)
	if len(further) > 0 {
		head = slices.Concat(head, further, []string{"ratio to the best further build"})
	}
	b.WriteString("\n")
	line(b, head)
	b.WriteString(strings.Repeat("|---", len(head)) + "|\n")
	for _, s := range r.Scenarios {
		for _, row := range s.Rows {
			if !row.isReference() {
				line(b, s.summaryCells(row, further))
			}
		}
	}
}

func (s Scenario) summaryCells(own Row, further []string) []string {
	title := s.Title
	if own.Peer != "mqedge" {
		title += ", " + own.Peer
	}
	cells := append([]string{"`" + s.Name + "`", title, s.cell(own)}, s.comparison(own, distribution())...)
	if len(further) > 0 {
		cells = append(cells, s.comparison(own, further)...)
	}
	return cells
}

// comparison returns a cell for the best configuration of each family, and a cell with the ratio of own to the best of them all.
func (s Scenario) comparison(own Row, families []string) (cells []string) {
	for _, family := range families {
		best, found := s.best(family)
		if !found {
			cells = append(cells, "–")
			continue
		}
		cells = append(cells, s.cell(best))
	}
	record := s.record(families)
	if !(record >= smallest) {
		return append(cells, "–")
	}
	return append(cells, number(stats.Median(own.values())/record, "%.2f"))
}

// record returns the best median of the families, or NaN if they have none.
func (s Scenario) record(families []string) float64 {
	record := math.NaN()
	for _, family := range families {
		best, _ := s.best(family)
		if median := stats.Median(best.values()); s.better(median, record) {
			record = median
		}
	}
	return record
}

// best returns the configuration of a family with the best median.
func (s Scenario) best(family string) (best Row, found bool) {
	record := math.NaN()
	for _, row := range s.Rows {
		if median := stats.Median(row.values()); row.Family == family && s.better(median, record) {
			best, record, found = row, median, true
		}
	}
	return best, found
}

// cell returns the median of a row. An asterisk says that a round was marked or has failed.
func (s Scenario) cell(r Row) string {
	median := stats.Median(r.values())
	if math.IsNaN(median) {
		return "failed"
	}
	text := figure(median) + " " + s.Unit
	if slices.ContainsFunc(r.Rounds, func(m Measurement) bool { return m.Failed != "" || len(m.Remarks) > 0 }) {
		text += `\*`
	}
	if variant, ok := strings.CutPrefix(r.Peer, r.Family+"-"); ok {
		text += " (" + variant + ")"
	}
	if s.ShowsLatency {
		text += ", p99 " + figure(stats.Median(r.each(Measurement.p99))/1000) + " ms"
	}
	if n := stats.Median(r.each(Measurement.endpointConnections)); n > 0 {
		text += fmt.Sprintf(", %.0f connections", n)
	}
	if n := stats.Median(r.each(Measurement.wakeUps)); n > 0 {
		text += fmt.Sprintf(", %.1f wake-ups", n)
	}
	parts := []string{text}
	for _, name := range s.shareNames() {
		parts = append(parts, r.share(name)+" of "+name)
	}
	if i := slices.IndexFunc(r.Rounds, func(m Measurement) bool { return m.Note != "" }); i >= 0 {
		parts = append(parts, r.Rounds[i].Note)
	}
	return strings.Join(parts, ", ")
}

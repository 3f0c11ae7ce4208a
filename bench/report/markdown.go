package report

import (
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/bench/stats"
)

// Markdown writes the summary, and then a table for each scenario.
func (r Report) Markdown(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", r.Host)
	for _, name := range slices.Sorted(maps.Keys(r.Peers)) {
		fmt.Fprintf(&b, "- %s: %s\n", name, r.Peers[name])
	}
	for _, m := range r.Missing {
		fmt.Fprintf(&b, "- skipped: %s\n", m)
	}
	r.summary(&b)
	for _, s := range r.Scenarios {
		s.markdown(&b)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (s Scenario) markdown(b *strings.Builder) {
	fmt.Fprintf(b, "\n### %s: %s\n\n", s.Name, s.Title)
	references, columns := s.references(), s.columns()
	head := []string{"proxy", "min", "median " + s.Unit, "max"}
	for _, ref := range references {
		head = append(head, "/ "+ref.name)
	}
	for _, c := range columns {
		head = append(head, c.name)
	}
	head = append(head, s.shareNames()...)
	head = append(head, "rounds")
	line(b, head)
	b.WriteString(strings.Repeat("|---", len(head)) + "|\n")
	for _, row := range s.Rows {
		sum := stats.Summarize(row.values())
		if sum.N == 0 { // the remarks have the reason
			cells := slices.Repeat([]string{"–"}, len(head))
			cells[0], cells[len(cells)-1] = row.Peer, fmt.Sprintf("0 of %d", len(row.Rounds))
			line(b, cells)
			continue
		}
		cells := []string{row.Peer, number(sum.Min, "%.2f"), number(sum.Median, "**%.2f**"), number(sum.Max, "%.2f")}
		for _, ref := range references {
			cells = append(cells, number(stats.Ratio(row.values(), ref.best), "%.2f"))
		}
		for _, c := range columns {
			cells = append(cells, c.median(row))
		}
		for _, name := range s.shareNames() {
			cells = append(cells, row.share(name))
		}
		line(b, append(cells, row.rounds(sum.N)))
	}
	s.verdicts(b)
	s.harness(b)
	s.remarks(b)
}

func line(b *strings.Builder, cells []string) {
	b.WriteString("| " + strings.Join(cells, " | ") + " |\n")
}

// reference has the values that rows are compared with: the best of some peers in each round.
type reference struct {
	name string
	best []float64
}

// references returns the references of the distribution's builds, and then the references of further builds.
func (s Scenario) references() []reference {
	return append(s.referencesOf(distribution(), "best"), s.referencesOf(furtherBuilds(s), "best further build")...)
}

// referencesOf returns a reference for each family that has rows, with its best configuration in each round. If there are several, a last
// reference with the name bestName has the best of them.
func (s Scenario) referencesOf(families []string, bestName string) (all []reference) {
	var every [][]float64
	for _, family := range families {
		var series [][]float64
		for _, row := range s.Rows {
			if row.Family == family {
				series = append(series, row.values())
			}
		}
		if len(series) > 0 {
			all = append(all, reference{family, stats.Best(s.better, series...)})
			every = append(every, series...)
		}
	}
	if len(all) > 1 {
		all = append(all, reference{bestName, stats.Best(s.better, every...)})
	}
	return all
}

// column is a figure that only some scenarios measure.
type column struct {
	name, format string
	figure       func(Measurement) float64
}

func (c column) median(r Row) string {
	median := stats.Median(r.each(c.figure))
	if median == 0 {
		return "–"
	}
	return number(median, c.format)
}

// columns returns the figures that were measured beside the value.
func (s Scenario) columns() []column {
	all := []column{
		{"p50 µs", "%.0f", Measurement.p50},
		{"p99 µs", "%.0f", Measurement.p99},
		{"calls/s", "%.0f", Measurement.rate},
		{"wake-ups per message", "%.2f", Measurement.wakeUps},
		{"loops in use", "%.0f", Measurement.loopsInUse},
	}
	return slices.DeleteFunc(all, func(c column) bool { return !s.has(c.figure) })
}

// has reports whether a value was measured.
func (s Scenario) has(figure func(Measurement) float64) bool {
	return slices.ContainsFunc(s.Rows, func(r Row) bool {
		return slices.ContainsFunc(r.Rounds, func(m Measurement) bool { return figure(m) > 0 })
	})
}

// rounds describes how many rounds have a value, how many of these are marked, and how many measurements were repeated.
func (r Row) rounds(valid int) string {
	text := fmt.Sprint(valid)
	if valid < len(r.Rounds) {
		text = fmt.Sprintf("%d of %d", valid, len(r.Rounds))
	}
	marked, repeats := 0, 0
	for _, m := range r.Rounds {
		repeats += m.Repeats
		if m.Failed == "" && len(m.Remarks) > 0 {
			marked++
		}
	}
	if marked > 0 {
		text += fmt.Sprintf(", %d marked", marked)
	}
	if repeats > 0 {
		text += fmt.Sprintf(", %d repeated", repeats)
	}
	return text
}

// harness shows whether the load generator and the sink limited the result.
func (s Scenario) harness(b *strings.Builder) {
	var worst Measurement
	for _, row := range s.Rows {
		for _, m := range row.Rounds {
			worst.LateP99 = max(worst.LateP99, m.LateP99)
			worst.LoadCPU = max(worst.LoadCPU, m.LoadCPU)
			worst.SinkCPU = max(worst.SinkCPU, m.SinkCPU)
			worst.ProxyCPU = max(worst.ProxyCPU, m.ProxyCPU)
		}
	}
	if worst.LoadCPU == 0 {
		return
	}
	b.WriteString("\nAt most, in any round: ")
	if worst.LateP99 > 0 {
		fmt.Fprintf(b, "generator late by %.0f µs (p99); ", worst.LateP99)
	}
	fmt.Fprintf(b, "of one core the generator used %.0f %%, the sink %.0f %%, a proxy %.0f %%.\n", 100*worst.LoadCPU, 100*worst.SinkCPU, 100*worst.ProxyCPU)
}

func (s Scenario) remarks(b *strings.Builder) {
	var lines []string
	for _, row := range s.Rows {
		for i, m := range row.Rounds {
			for _, remark := range m.Remarks {
				lines = append(lines, fmt.Sprintf("- %s, round %d, marked: %s\n", row.Peer, i+1, remark))
			}
			if m.Failed != "" {
				lines = append(lines, fmt.Sprintf("- %s, round %d, failed: %s\n", row.Peer, i+1, m.Failed))
			}
		}
	}
	if len(lines) > 0 {
		b.WriteString("\n" + strings.Join(lines, ""))
	}
}

func number(v float64, format string) string {
	if math.IsNaN(v) {
		return "–"
	}
	return fmt.Sprintf(format, v)
}

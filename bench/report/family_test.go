package report_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/internal/test/must"
)

func withFurtherBuilds() report.Report {
	row := func(family, variant string, value float64) report.Row {
		return report.Row{Peer: family + variant, Family: family, Rounds: []report.Measurement{{Value: value}}}
	}
	return report.Report{Scenarios: []report.Scenario{
		{Name: "setup", Title: "CPU", Unit: "µs", Target: &report.Target{BestPeer: true}, Rows: []report.Row{
			row("nginx", "", 400), row("haproxy", "", 500),
			row("nginx@aws-lc", "", 250), row("nginx@aws-lc", "-setup-w1", 200), row("haproxy@aws-lc", "", 240),
			row("mqedge", "", 300), row("mqedge@old", "", 360),
		}},
		{Name: "other", Title: "CPU", Unit: "µs", Rows: []report.Row{row("nginx", "", 20), row("mqedge", "", 10)}},
	}}
}

func TestFurtherBuildsHaveTheirOwnColumnsAndRatios(t *testing.T) {
	wantInReport(t, withFurtherBuilds(),
		"| best HAProxy | ratio to the best | nginx@aws-lc | haproxy@aws-lc | ratio to the best further build |\n"+
			"|---|---|---|---|---|---|---|---|---|\n"+
			"| `setup` | CPU | 300 µs | 400 µs | 500 µs | 0.75 | 200 µs (setup-w1) | 240 µs | 1.50 |\n"+
			"| `setup` | CPU, mqedge@old | 360 µs | 400 µs | 500 µs | 0.90 | 200 µs (setup-w1) | 240 µs | 1.80 |\n"+
			"| `other` | CPU | 10.0 µs | 20.0 µs | – | 0.50 | – | – | – |\n",
		"| / nginx | / haproxy | / best | / nginx@aws-lc | / haproxy@aws-lc | / best further build | rounds |",
		"| mqedge | 300.00 | **300.00** | 300.00 | 0.75 | 0.60 | 0.75 | 1.50 | 1.25 | 1.50 | 1 |",
		"| 1 |\n\nmqedge meets the target of 400.00 µs.",
	)
}

func TestTheChartHasOtherColorsForFurtherBuilds(t *testing.T) {
	var b strings.Builder
	must.Succeed(t, withFurtherBuilds().SVG(&b))
	colors := make(map[string]bool)
	for _, bar := range regexp.MustCompile(`<rect .* fill="(#\w+)"`).FindAllStringSubmatch(b.String(), -1) {
		colors[bar[1]] = true
	}
	if len(colors) != 5 {
		t.Errorf("colors = %v, want one for mqedge and one for each build of nginx and HAProxy", colors)
	}
}

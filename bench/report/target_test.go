package report_test

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/internal/test/must"
)

func wantInMarkdown(t *testing.T, s report.Scenario, want string) {
	t.Helper()
	wantInReport(t, report.Report{Scenarios: []report.Scenario{s}}, want)
}

// wantInReport fails the test for each text that the report's Markdown lacks.
func wantInReport(t *testing.T, r report.Report, texts ...string) {
	t.Helper()
	var b strings.Builder
	must.Succeed(t, r.Markdown(&b))
	for _, want := range texts {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in\n%s", want, b.String())
		}
	}
}

func TestTheReportSaysWhetherATargetIsMet(t *testing.T) {
	row := func(peer string, value float64) report.Row {
		return report.Row{Peer: peer, Family: peer, Rounds: []report.Measurement{{Value: value}}}
	}
	atLeast90 := func(rows ...report.Row) report.Scenario {
		return report.Scenario{MoreIsBetter: true, Target: &report.Target{Value: 90}, Rows: rows}
	}
	noMoreThanPeers := func(rows ...report.Row) report.Scenario {
		return report.Scenario{Target: &report.Target{BestPeer: true}, Rows: rows}
	}
	lessThanPeers := func(rows ...report.Row) report.Scenario {
		return report.Scenario{Target: &report.Target{BestPeer: true, Strict: true}, Rows: rows}
	}
	nearNginx := func(rows ...report.Row) report.Scenario {
		return report.Scenario{Target: &report.Target{TimesNginx: 1.4}, Rows: rows}
	}
	failed := report.Row{Peer: "mqedge", Rounds: []report.Measurement{{Failed: "it did not start"}}}

	wantInMarkdown(t, atLeast90(row("mqedge", 90)), "mqedge meets the target of 90.00")
	wantInMarkdown(t, atLeast90(row("mqedge", 89.9)), "mqedge **misses**")
	wantInMarkdown(t, noMoreThanPeers(row("nginx", 0), row("mqedge", 0)), "mqedge meets")
	wantInMarkdown(t, noMoreThanPeers(row("nginx", 3), row("haproxy", 1), row("mqedge", 2)), "mqedge **misses** the target of 1.00")
	wantInMarkdown(t, noMoreThanPeers(row("nginx", 3), failed), "mqedge **misses**")
	wantInMarkdown(t, noMoreThanPeers(row("mqedge", 0)), "mqedge has no target")
	wantInMarkdown(t, lessThanPeers(row("nginx", 3), row("mqedge", 2)), "mqedge meets")
	wantInMarkdown(t, lessThanPeers(row("nginx", 3), row("mqedge", 3)), "mqedge **misses**")
	wantInMarkdown(t, nearNginx(row("nginx", 10), row("haproxy", 1), row("mqedge", 13)), "mqedge meets the target of 14.00")
	wantInMarkdown(t, nearNginx(row("nginx", 10), row("mqedge", 15)), "mqedge **misses**")
	wantInMarkdown(t, nearNginx(row("haproxy", 1), row("mqedge", 1)), "mqedge has no target")
}

func TestSharesAreShownAsMedians(t *testing.T) {
	row := report.Row{Peer: "mqedge"}
	for _, share := range []float64{10, 60, 20} {
		row.Rounds = append(row.Rounds, report.Measurement{Shares: map[string]float64{"messages answered": share}})
	}
	for _, want := range []string{", 20.0 % of messages answered |", "| messages answered | rounds |", "| 20.0 % | 3 |"} {
		wantInMarkdown(t, report.Scenario{Rows: []report.Row{row}}, want)
	}
}

func TestWakeUpsAndLoopsAreShown(t *testing.T) {
	row := report.Row{Peer: "mqedge", Rounds: []report.Measurement{{WakeUps: 1.23, LoopsInUse: 32}}}
	for _, want := range []string{", 1.2 wake-ups |", "| wake-ups per message | loops in use | rounds |", "| 1.23 | 32 | 1 |"} {
		wantInMarkdown(t, report.Scenario{Rows: []report.Row{row}}, want)
	}
}

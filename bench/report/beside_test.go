package report_test

import (
	"testing"

	"github.com/mqedge/mqedge/bench/report"
)

func TestMemoryBesideAValueGetsItsOwnRowAndRatio(t *testing.T) {
	day := report.Scenario{Name: "day", Title: "CPU", Unit: "ms/s", Rows: []report.Row{
		{Peer: "nginx", Family: "nginx", Rounds: []report.Measurement{{Value: 40, Memory: 30}}},
		{Peer: "mqedge", Family: "mqedge", Rounds: []report.Measurement{{Value: 36, Memory: 6}}},
	}}
	wantInReport(t, report.Report{Scenarios: []report.Scenario{day, day.Memory("memory")}},
		"| CPU | 36.0 ms/s | 40.0 ms/s | – | 0.90 |", "| memory | 6.00 KiB | 30.0 KiB | – | 0.20 |",
	)
}

func TestBytesAndPacketsGetTheirOwnRowsAndOnlyBytesATarget(t *testing.T) {
	device := report.Scenario{Target: &report.Target{Value: 220}, Rows: []report.Row{
		{Peer: "nginx", Family: "nginx", Rounds: []report.Measurement{{Value: 204, Bytes: 3000, Packets: 20}}},
		{Peer: "mqedge", Family: "mqedge", Rounds: []report.Measurement{{Value: 244, Bytes: 2700, Packets: 22}}},
	}}
	traffic := device.Traffic(&report.Target{BestPeer: true})
	wantInMarkdown(t, traffic[0], "| 2700 B | 3000 B | – | 0.90 |")
	wantInMarkdown(t, traffic[0], "mqedge meets the target of 3000.00 B")
	wantInMarkdown(t, traffic[1], "| 22.0 packets | 20.0 packets | – | 1.10 |")
	if traffic[1].Target != nil {
		t.Errorf("the packets have the target %+v", traffic[1].Target)
	}
}

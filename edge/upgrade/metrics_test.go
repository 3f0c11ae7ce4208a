package upgrade

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestUpgradesAreCountedAcrossProcesses(t *testing.T) {
	var before, next Counters
	before.OK.Add(3)
	next.Restore(before.Counts())
	next.Failed.Add(1)
	want := `
# HELP mqedge_upgrades_total Upgrades by result, counted since the last start that was not an upgrade.
# TYPE mqedge_upgrades_total counter
mqedge_upgrades_total{result="failed"} 1
mqedge_upgrades_total{result="ok"} 3
`
	if err := testutil.CollectAndCompare(&next, strings.NewReader(want)); err != nil {
		t.Error(err)
	}
}

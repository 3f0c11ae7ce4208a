package upgrade

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestUpgradesAreCountedAcrossProcesses(t *testing.T) {
	before, next := NewTracker("1", nil), NewTracker("2", nil)
	before.Restore(Counts{OK: 1})
	next.Restore(before.Counts()) // Each process counts the upgrade that has started it.
	next.Fail(time.Now(), io.EOF)
	want := `
# HELP mqedge_upgrades_total Upgrades of mqedge, by result: ok or failed. The count continues across upgrades, and begins again when mqedge is restarted.
# TYPE mqedge_upgrades_total counter
mqedge_upgrades_total{result="failed"} 1
mqedge_upgrades_total{result="ok"} 3
`
	if err := testutil.CollectAndCompare(next, strings.NewReader(want), "mqedge_upgrades_total"); err != nil {
		t.Error(err)
	}
}

package upgrade

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestAReportKeepsItsFieldsInJSON(t *testing.T) {
	r := Report{
		State: Done, At: time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC), Version: "1.2.3", Error: "none", Connections: 3, Moved: 2, Took: 1250 * time.Millisecond,
		Draining: 1, Reasons: map[string]int{"ending": 1},
	}
	text, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	want := `{"state":"done","at":"2026-05-04T12:00:00Z","from_version":"1.2.3","error":"none","connections":3,"moved":2,"draining":1,"staying":{"ending":1},"seconds":1.25,"explanation":"1 already closing"}`
	if string(text) != want {
		t.Errorf("\n got %s\nwant %s", text, want)
	}
	var back Report
	if err := json.Unmarshal(text, &back); err != nil || !reflect.DeepEqual(back, r) {
		t.Errorf("%+v, %v; want %+v", back, err, r)
	}
	if text, err := json.Marshal(Report{}); err != nil || strings.Contains(string(text), "null") {
		t.Errorf("%s, %v", text, err)
	}
}

func TestAReportExplainsWhyConnectionsStay(t *testing.T) {
	r := Report{Reasons: map[string]int{"connecting": 2, "tls": 7, "new reason": 2, "ending": 0}}
	if got, want := r.Explanation(), "7 with an old TLS version or cipher suite, or with record_layer: go (otherwise TLS 1.3 can move, and TLS 1.2 with AES-GCM or ChaCha20); 2 still connecting (they follow once they are connected); 2 new reason"; got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestTheLatestReportIsExported(t *testing.T) {
	c := NewTracker("1", nil)
	if n := testutil.CollectAndCount(c); n != 5 {
		t.Errorf("%d series without an upgrade, want two results, moved and draining connections, and the progress", n)
	}
	c.Publish(Report{Moved: 9950, Draining: 12, Reasons: map[string]int{"tls": 15}})
	want := `
# HELP mqedge_upgrade_connections Connections that were open at the latest upgrade of mqedge, by result. Connections that the old process handed over to the new process have the result moved. For the connections that stayed in the old process, the result label says why they stayed.
# TYPE mqedge_upgrade_connections gauge
mqedge_upgrade_connections{result="moved"} 9950
mqedge_upgrade_connections{result="tls"} 15
# HELP mqedge_upgrade_connections_draining Connections that are still open in the old mqedge process after the latest upgrade. No other metric counts these connections.
# TYPE mqedge_upgrade_connections_draining gauge
mqedge_upgrade_connections_draining 12
`
	if err := testutil.CollectAndCompare(c, strings.NewReader(want), "mqedge_upgrade_connections", "mqedge_upgrade_connections_draining"); err != nil {
		t.Error(err)
	}
}

func TestAnUpgradeIsInProgressUntilTheOldProcessIsEmpty(t *testing.T) {
	const head = `
# HELP mqedge_upgrade_in_progress 1 from the start of an upgrade of mqedge until the old process has no connections left.
# TYPE mqedge_upgrade_in_progress gauge
mqedge_upgrade_in_progress `
	for r, want := range map[*Report]string{
		nil: "0", {State: Starting}: "1", {State: HandingOver}: "1", {State: Done, Draining: 1}: "1", {State: Done}: "0", {State: Failed}: "0",
	} {
		c := NewTracker("1", nil)
		c.report.Store(r)
		if err := testutil.CollectAndCompare(c, strings.NewReader(head+want+"\n"), "mqedge_upgrade_in_progress"); err != nil {
			t.Errorf("%+v: %v", r, err)
		}
	}
}

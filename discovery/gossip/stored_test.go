package gossip

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// Each testdata/COMMIT.json is the gossip.state_file that the program of that commit wrote when it stopped. The edge knew a running agent
// and a killed one, and had been given the commands that its version has. COMMIT.txt lists the content, decoded without this package.
//
// 85c2d3c first wrote the format. 155e789 added shares and blocks, and 14d0f7ea the label and shadows. The version after 021041bf added
// stopped members, and wrote stopped.json for an edge whose only agent had stopped.
func TestStoredStateFilesOpenWhole(t *testing.T) {
	for _, commit := range []string{"85c2d3c", "155e789", "14d0f7ea", "021041bf", "stopped"} {
		t.Run(commit, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				file := "testdata/" + commit + ".json"
				var sample struct{ Saved time.Time }
				must.Succeed(t, json.Unmarshal(must.Value(os.ReadFile(file))(t), &sample))
				synctest.Sleep(time.Until(sample.Saved))

				n := restored(t, Options{StateFile: file, Label: "plant"})
				n.snapshots.restoreSets(time.Now())
				want := string(must.Value(os.ReadFile("testdata/" + commit + ".txt"))(t))
				if got := listKnown(n); got != want {
					t.Errorf("the node knows\n%swant\n%s", got, want)
				}
			})
		})
	}
}

// listKnown returns a node's members, sets, endpoints and records as sorted lines.
func listKnown(n *Node) string {
	var lines []string
	add := func(format string, values ...any) { lines = append(lines, fmt.Sprintf(format+"\n", values...)) }
	utc := func(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
	for _, m := range n.catalog.members {
		stopped := ""
		if m.Stopped {
			stopped = " stopped"
		}
		add("member %s %s since=%s unconfirmed=%t foreign=%t%s", m.Name, m.Addr, utc(m.Since), m.Unconfirmed, m.Foreign, stopped)
	}
	for _, s := range n.catalog.sets {
		add("set %s sequence=%d heard=%s", s.origin, s.seq, utc(s.lastAlive))
		for _, a := range s.announcements {
			add("endpoint %s %s %s weight=%d %s tags=%v facts=%v", s.origin, a.service, a.addr, a.weight, a.health, a.tags, a.facts)
		}
	}
	all, _ := n.Records().Since(0, time.Now())
	for _, r := range all {
		add("record %s %q local=%t deleted=%t by=%s stamp=%d until=%s remembered=%s value=%#q",
			r.Kind, r.Key, r.Local, r.Deleted, r.Owner, r.Stamp, utc(r.Until), utc(r.Remembered), r.Value)
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

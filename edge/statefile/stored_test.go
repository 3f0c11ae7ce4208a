package statefile

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// Each testdata/COMMIT.json is the state_file that the program of that commit wrote when it stopped, after drains, a share and blocks.
// COMMIT.txt lists the records, decoded without mqedge. 14d0f7ea first wrote the format. Package edge tests what the records mean.
func TestStoredStateFilesOpenWhole(t *testing.T) {
	for commit, saved := range map[string]string{"14d0f7ea": "2027-01-09T18:56:28Z", "021041bf": "2027-01-09T18:57:27Z"} {
		t.Run(commit, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				synctest.Sleep(time.Until(must.Value(time.Parse(time.RFC3339, saved))(t)))
				p := newProcess(t, "testdata/"+commit+".json")
				p.Load()
				if p.log.Len() > 0 {
					t.Errorf("loading has logged: %s", &p.log)
				}

				utc := func(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
				var lines []string
				all, _ := p.o.Store.Since(0, time.Now())
				for _, r := range all {
					lines = append(lines, fmt.Sprintf("record %s %q local=%t deleted=%t by=%s stamp=%d until=%s remembered=%s value=%#q\n",
						r.Kind, r.Key, r.Local, r.Deleted, r.Owner, r.Stamp, utc(r.Until), utc(r.Remembered), r.Value))
				}
				slices.Sort(lines)
				want := string(must.Value(os.ReadFile("testdata/" + commit + ".txt"))(t))
				if got := strings.Join(lines, ""); got != want {
					t.Errorf("the store has\n%swant\n%s", got, want)
				}
			})
		})
	}
}

package intent

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestEveryKindOfRecordHasOneRowInTheTable(t *testing.T) {
	rows := make(map[string]int)
	for _, kind := range kinds {
		rows[kind.name]++
	}
	constant := regexp.MustCompile(`\b([Kk]ind[A-Z]\w*) += "(.*?)"`)
	for _, file := range must.Value(filepath.Glob("*.go"))(t) {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, match := range constant.FindAllStringSubmatch(string(must.Value(os.ReadFile(file))(t)), -1) {
			name, kind := match[1], match[2]
			if rows[kind] != 1 {
				t.Errorf("%s in %s has %d rows in the table kinds in kinds.go, want 1", name, file, rows[kind])
			}
			delete(rows, kind)
		}
	}
	if len(rows) > 0 {
		t.Errorf("the kinds %q have no constant whose name begins with Kind or kind", slices.Sorted(maps.Keys(rows)))
	}
}

func TestOnlyLastingCommandsAreCopiedWhenSharingEnds(t *testing.T) {
	for kind, want := range map[string]bool{
		KindDrain: true, KindHostDrain: true, KindShare: true, KindBan: true, KindGroupBan: true,
		KindKick: false, KindRebalance: false, KindForcedReroute: false, KindAbandonedShare: false,
	} {
		e := newEdge(t, "one")
		_, err := e.Store.Write(records.Record{Kind: kind, Key: "key", Until: e.Now.Add(time.Hour)}, e.Now)
		e.must(err)
		KeepShared(e.Store, e.Now)
		if _, copied := e.Store.Get(kind, "key", localRecord, e.Now); copied != want {
			t.Errorf("a local copy of the %q record exists = %v, want %v", kind, copied, want)
		}
	}
}

// The lifetimes of drains and shares depend on their targets, so they have their own tests.
func TestLocalStateIsProlongedButBansAndOneTimeCommandsEnd(t *testing.T) {
	for kind, want := range map[string]bool{
		kindCommandSharing: true, kindUpstream: true, kindListener: true, kindRouting: true, kindWithdrawal: true,
		KindBan: false, KindGroupBan: false, KindKick: false, KindRebalance: false, KindForcedReroute: false, kindRebalanceRun: false,
	} {
		e := newEdge(t, "one")
		_, err := e.Store.Write(records.Record{Kind: kind, Key: "emqx", Local: true, Until: e.Now.Add(day)}, e.Now)
		e.must(err)
		e.runFor(2 * localStateTTL)
		if _, exists := readLocal[struct{}](&e.Book, kind, "emqx"); exists != want {
			t.Errorf("the %q record exists after eight weeks = %v, want %v", kind, exists, want)
		}
	}
}

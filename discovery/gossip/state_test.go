package gossip

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
)

// restored returns a node that has read its state but does not run.
func restored(t *testing.T, o Options) *Node {
	t.Helper()
	o.Bind, o.KeyFile = "127.0.0.1:0", testkey.File(t)
	n, err := New(o)
	must.Succeed(t, err)
	n.Restore()
	return n
}

func withState(t *testing.T, saved savedState) *Node {
	t.Helper()
	saved.Format = stateFormat
	known, err := json.Marshal(saved)
	must.Succeed(t, err)
	return restored(t, Options{Predecessor: Predecessor{Known: known}})
}

func TestTheSuccessorGetsTheSharedRecordsAndTheStateFileGetsNone(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		o := Options{StateFile: filepath.Join(t.TempDir(), "state")}
		n := m.start(t, o)
		<-n.Joined()
		write(t, n, drain("deleted", ""), time.Hour)
		write(t, n, drain("shortened", ""), 20*24*time.Hour)
		want := []records.Record{
			write(t, n, records.Record{Kind: "drain", Key: "deleted", Deleted: true}, 0),
			write(t, n, drain("shortened", "{}"), 10*time.Minute),
		}
		write(t, n, records.Record{Kind: "drain", Key: "local", Local: true}, time.Hour)
		n.kill()
		if saved, err := readState(o.StateFile); err != nil || len(saved.Facts) > 0 {
			t.Errorf("the state file has the records %+v and the error %v, want neither", saved.Facts, err)
		}

		o.Predecessor.Known = must.Value(n.Known())(t)
		got := restored(t, o).Records().List("drain", time.Now())
		near := func(a, b time.Time) bool { return a.Sub(b).Abs() < time.Second }
		if !slices.EqualFunc(got, want, func(a, b records.Record) bool {
			return a.SameVersion(b) && a.Deleted == b.Deleted && near(a.Remembered, b.Remembered) && (a.Deleted || near(a.Until, b.Until))
		}) {
			t.Errorf("restored %+v, want %+v", got, want)
		}
		o.Label = "another cluster"
		wantDrains(t, restored(t, o))
	})
}

func TestStoredRecordsLeaveTheStateFileOnlyAfterTheStoreIsSaved(t *testing.T) {
	o := Options{StateFile: filepath.Join(t.TempDir(), "state")}
	stored := savedAt(time.Now())
	stored.Format = stateFormat
	must.Succeed(t, os.WriteFile(o.StateFile, must.Value(json.Marshal(stored))(t), 0o600))
	saves, saveErr := 0, os.ErrPermission
	o.SaveRecords = func() error {
		saves++
		wantDrains(t, restored(t, o), "x=1") // The process may be killed now.
		return saveErr
	}
	n := restored(t, o)
	save := func() { must.Succeed(t, n.stateFile.write(t.Context(), savedState{Format: stored.Format})) }

	save()
	wantDrains(t, restored(t, o), "x=1")
	if saved := must.Value(readState(o.StateFile))(t); len(saved.Members) > 0 {
		t.Errorf("members while the store cannot be saved = %+v, want the latest ones: none", saved.Members)
	}
	saveErr = nil
	save()
	wantDrains(t, restored(t, o))
	if save(); saves != 2 {
		t.Errorf("the store was saved %d times, want one failure and one success", saves)
	}
}

func TestAStopDuringASaveIsFollowedByAnotherSave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		saves := 0
		new(stateFile).saveRegularly(ctx, func() error {
			saves++
			stop()
			return nil
		})
		if saves != 2 {
			t.Errorf("the state was saved %d times, want once during the stop and once after it", saves)
		}
	})
}

func TestMalformedSavedRecordsAreSkipped(t *testing.T) {
	good := savedRecord{Kind: "drain", Key: "k", Owner: "a~1", Stamp: 1, Until: time.Now().Add(time.Hour)}
	bad := make([]savedRecord, 4)
	for i := range bad {
		bad[i] = good
		bad[i].Key = fmt.Sprint(i)
	}
	bad[0].Kind, bad[1].Key, bad[2].Value, bad[3].Owner = "", "a\nb", make([]byte, records.MaxSharedValue+1), "\x00"
	if got, _ := withState(t, savedState{Facts: append(bad, good)}).Records().Since(0, time.Now()); len(got) != 1 || got[0].Key != "k" {
		t.Errorf("restored %+v", got)
	}
}

// savedAt returns the state of a process that knew a member, and the drain x with an hour left.
func savedAt(saved time.Time) savedState {
	record := savedRecord{Kind: "drain", Key: "x", Value: []byte("1"), Owner: "a~1", Stamp: uint64(saved.UnixMilli()) << 16, Until: saved.Add(time.Hour)}
	member := savedMember{Name: "b~1", Addr: netip.MustParseAddrPort("127.0.0.1:1"), Since: saved}
	return savedState{Saved: saved, Facts: []savedRecord{record}, Members: []savedMember{member}}
}

func TestTheStateIsRestoredBeforeTheClockIsSet(t *testing.T) {
	for _, days := range []int{3, 20_000} {
		n := withState(t, savedAt(time.Now().AddDate(0, 0, days)))
		wantDrains(t, n, "x=1")
		if since := n.catalog.members["b~1"].Since; since.After(time.Now()) {
			t.Errorf("the member is silent only from %v on", since)
		}
	}
}

func TestARestoredRecordIsNotSentUntilTheClockIsSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		saved := time.Now().AddDate(0, 0, 3)
		n := withState(t, savedAt(saved))
		write(t, n, drain("new", "1"), time.Hour)
		if sent := n.replica.wireRecords(time.Now()); len(sent) != 1 || sent[0].key != "new" {
			t.Errorf("before the clock is set, it sends %+v", sent)
		}
		if sent := n.replica.wireRecords(saved); len(sent) != 1 || sent[0].key != "x" || sent[0].ttl != time.Hour {
			t.Errorf("after the clock is set, it sends %+v", sent)
		}
	})
}

func TestRestoredMembersAreUnconfirmedUntilSeenOrGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		addr := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port) }
		n := withState(t, savedState{Saved: now, Members: []savedMember{
			{Name: "dead~1", Addr: addr(1), Since: now.Add(-time.Hour)}, {Name: "restarted~1", Addr: addr(2), Since: now},
			{Name: "seen~1", Addr: addr(3), Since: now}, {Name: "silent~1", Addr: addr(4), Since: now},
		}})
		expect := func(n *Node, want ...string) {
			t.Helper()
			var got []string
			for _, m := range n.Members() {
				if m.Unconfirmed {
					got = append(got, m.Name+" unconfirmed")
				}
				if m.Replaced {
					got = append(got, m.Name+" replaced")
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("members: %q, want %q", got, want)
			}
		}
		time.Sleep(time.Minute) // The time before the node runs does not count.
		expect(n, "restarted~1 unconfirmed", "seen~1 unconfirmed", "silent~1 unconfirmed")

		n.begin(time.Now())
		n.catalog.memberJoined("seen~1", addr(3), time.Now())
		n.catalog.memberJoined("restarted~2", addr(2), time.Now())
		n.catalog.memberGone("seen~1", time.Now())
		n.catalog.memberGone("restarted~2", time.Now())
		time.Sleep(time.Second)
		expect(n, "restarted~1 replaced", "silent~1 unconfirmed")
		expect(withState(t, n.snapshots.take(time.Now())), "silent~1 unconfirmed")

		time.Sleep(confirmTimeout)
		expect(n, "restarted~1 replaced")
	})
}

func TestAStateFileThatCannotBeWrittenIsAProblemUntilItIsWritten(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		dir := filepath.Join(t.TempDir(), "missing")
		n := m.start(t, Options{StateFile: filepath.Join(dir, "state")})
		announce(t, m.start(t, Options{Name: "agent", Join: join(n)}), at("emqx", "10.0.0.1:1883")...)
		hasProblem(t, n, "the gossip state file cannot be written")
		must.Succeed(t, os.Mkdir(dir, 0o700))
		hasProblem(t, n, "")
	})
}

func TestAStalledStateFileIsAProblemUntilItIsWritten(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		n, responds := m.start(t, Options{StateFile: filepath.Join(t.TempDir(), "state")}), make(chan struct{})
		go n.stateFile.disk.Do(func() error { <-responds; return nil })
		announce(t, m.start(t, Options{Name: "agent", Join: join(n)}), at("emqx", "10.0.0.1:1883")...)
		synctest.Sleep(diskjob.SaveTimeout)
		hasProblem(t, n, "the disk does not respond")
		close(responds)
		hasProblem(t, n, "")
	})
}

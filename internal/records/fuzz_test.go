package records

import (
	"bytes"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// snapshotAt returns what a store with each sort of record saves at a time.
func snapshotAt(t testing.TB, now time.Time) []byte {
	s := New("edge~1")
	for _, r := range []Record{
		{Kind: "drain", Key: "emqx 192.0.2.1:1883", Value: []byte("{}"), Until: now.Add(time.Hour)},
		{Kind: "drain", Key: "emqx 192.0.2.1:1883", Local: true, Until: now.Add(time.Minute), Remembered: now.Add(time.Hour)},
		{Kind: "ban", Key: "device", Deleted: true},
		{Kind: "ticket", Key: "1", Value: []byte("key"), Secret: true, Until: now.Add(time.Hour)},
	} {
		must.Value(s.Write(r, now))(t)
	}
	return s.Snapshot(now, true)
}

// reloaded returns a store that has restored what another one has saved. It must accept all of that, and save the same.
func reloaded(t *testing.T, s *Store, now time.Time) *Store {
	saved, next := s.Snapshot(now, true), New("edge~3")
	must.Succeed(t, next.Restore(saved, now))
	if got, want := all(next, now), all(s, now); len(got) != len(want) {
		t.Fatalf("restored %+v, want %+v", got, want)
	}
	// Records that wait for the clock may end earlier after each restart.
	if again := next.Snapshot(now, true); next.Behind(now) == 0 && !bytes.Equal(again, saved) {
		t.Fatalf("saved %s, and after a restart %s", saved, again)
	}
	return next
}

// FuzzSnapshot checks that whatever a state file leaves in a store survives a restart, and can be ended by a command.
func FuzzSnapshot(f *testing.F) {
	f.Add(snapshotAt(f, noon))
	f.Add(snapshotAt(f, noon.AddDate(1, 0, 0))) // The clock of the host has not been set yet.
	testfuzz.Fuzz(f, func(t *testing.T, file []byte) {
		s := New("edge~2")
		_ = s.Restore(file, noon) // The edge goes on with the records that were not refused.
		s = reloaded(t, s, noon)
		for _, r := range all(s, noon) {
			deletion := write(t, s, Record{Kind: r.Kind, Key: r.Key, Local: r.Local, Deleted: true}, noon)
			s.Merge(r, noon) // Another member still has the record.
			if got, _ := s.Get(r.Kind, r.Key, r.Local, noon); !got.SameVersion(deletion) {
				t.Fatalf("%+v has defeated its deletion %+v", got, deletion)
			}
		}
		reloaded(t, s, noon)
		tomorrow := noon.AddDate(0, 0, 1)
		s.Expire(tomorrow)
		reloaded(t, s, tomorrow)
	})
}

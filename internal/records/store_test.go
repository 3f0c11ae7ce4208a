package records

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

const seeds = 500

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func write(t *testing.T, s *Store, r Record, now time.Time) Record {
	t.Helper()
	r, err := s.Write(r, now)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func ban(key string, until time.Time) Record { return Record{Kind: "ban", Key: key, Until: until} }

func all(s *Store, now time.Time) []Record {
	list, _ := s.Since(0, now)
	return list
}

// history returns every state of a few keys in three stores that write, prolong and exchange records at random. Their clocks differ, and
// often show the same millisecond. Some of the records have ended by noon.
func history(t *testing.T, random *rand.Rand) (seen []Record) {
	stores := []*Store{New("a~1"), New("b~1"), New("c~1")}
	minutes := func() time.Duration { return time.Duration(1+random.IntN(120)) * time.Minute }
	for i := range 20 {
		s, now := stores[random.IntN(3)], noon.Add(-time.Hour+time.Duration(random.IntN(3))*time.Millisecond)
		r := Record{Kind: "ban", Key: fmt.Sprint(random.IntN(2)), Local: random.IntN(4) == 0}
		switch random.IntN(4) {
		case 0:
			s.Prolong(r.Kind, r.Key, r.Local, now.Add(minutes()))
		case 1:
			for _, other := range all(stores[random.IntN(3)], now) {
				s.Merge(other, now)
			}
		default:
			r.Value, r.Until, r.Remembered = []byte{byte(i)}, now.Add(minutes()), now.Add(minutes())
			r.Deleted, r.Secret = random.IntN(4) == 0, random.IntN(4) == 0
			write(t, s, r, now)
		}
		seen = append(seen, all(s, now)...)
	}
	return seen
}

// mergeAll returns the content of a store that has merged the lists in order.
func mergeAll(lists ...[]Record) []Record {
	s := New("reader~1")
	for _, r := range slices.Concat(lists...) {
		s.Merge(r, noon)
	}
	return all(s, noon)
}

func TestMergingIsCommutativeAssociativeAndIdempotent(t *testing.T) {
	for seed := range uint64(seeds) {
		random := rand.New(rand.NewPCG(seed, 0))
		seen := history(t, random)
		want := mergeAll(seen)
		random.Shuffle(len(seen), func(i, j int) { seen[i], seen[j] = seen[j], seen[i] })
		a, b, c := seen[:len(seen)/3], seen[len(seen)/3:len(seen)/2], seen[len(seen)/2:]
		for name, got := range map[string][]Record{
			"shuffled":      mergeAll(seen),
			"grouped left":  mergeAll(mergeAll(a, b), c),
			"grouped right": mergeAll(a, mergeAll(b, c)),
			"repeated":      mergeAll(seen, want, seen),
		} {
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, %s:\ngot  %+v\nwant %+v", seed, name, got, want)
			}
		}
	}
}

func TestASnapshotRestoresTheSameState(t *testing.T) {
	for seed := range uint64(seeds) {
		s := New("a~1")
		for _, r := range history(t, rand.New(rand.NewPCG(seed, 0))) {
			s.Merge(r, noon)
		}
		for _, secrets := range []bool{true, false} {
			restored := New("a~2")
			if err := restored.Restore(s.Snapshot(noon, secrets), noon); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			got, want := all(restored, noon), slices.DeleteFunc(all(s, noon), func(r Record) bool { return r.Secret && !secrets })
			if !slices.EqualFunc(got, want, func(a, b Record) bool { return reflect.DeepEqual(a, b) }) {
				t.Fatalf("seed %d, secrets %v:\ngot  %+v\nwant %+v", seed, secrets, got, want)
			}
			if slices.ContainsFunc(want, func(r Record) bool { return restored.Merge(r, noon) }) {
				t.Fatalf("seed %d: merging a known record reported a change", seed)
			}
		}
	}
}

func TestTheSnapshotFormatIsStable(t *testing.T) {
	const snapshot = `{"format":1,"records":[{"kind":"ban","key":"x","local":true,"value":"e30=","member":"a~1","stamp":7,` +
		`"until":"2026-01-01T13:00:00Z","remembered":"2026-01-01T14:00:00Z","deleted":true,"secret":true}]}`
	s := New("a~2")
	if err := s.Restore([]byte(snapshot), noon); err != nil {
		t.Fatal(err)
	}
	if got := string(s.Snapshot(noon, true)); got != snapshot {
		t.Errorf("got %s", got)
	}
}

func TestRestoreReportsWhatItCannotUse(t *testing.T) {
	for snapshot, want := range map[string]string{
		"":                            "cannot decode the saved records",
		`{"format":2}`:                "format 2",
		`{"format":1,"records":[{}]}`: "1 of 1 records were rejected",
	} {
		if err := New("b~1").Restore([]byte(snapshot), noon); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", snapshot, err, want)
		}
	}
}

func TestAWriteWinsOverWhatItsWriterKnewDespiteClockSkew(t *testing.T) {
	ahead, behind := New("b~1"), New("a~1")
	first := write(t, ahead, ban("x", noon.Add(time.Hour)), noon.Add(10*time.Minute))
	behind.Merge(first, noon)
	if second := write(t, behind, ban("x", noon.Add(time.Hour)), noon); !second.After(first) {
		t.Errorf("%+v is not after %+v", second, first)
	}
}

func TestARepeatedDeletionDefeatsAWriteThatItMissed(t *testing.T) {
	a, b := New("a~1"), New("b~1")
	deletion := Record{Kind: "ban", Key: "x", Deleted: true}
	write(t, b, deletion, noon)
	write(t, a, ban("x", noon.Add(time.Hour)), noon.Add(time.Second))
	now := noon.Add(time.Minute)
	a.Merge(write(t, b, deletion, now), now)
	if r, _ := a.Get("ban", "x", false, now); r.Applies(now) {
		t.Errorf("%+v still applies", r)
	}
}

func TestAReplacedRecordCannotReturnAfterItsSuccessorEnds(t *testing.T) {
	s := New("a~1")
	long := write(t, s, ban("x", noon.Add(24*time.Hour)), noon)
	write(t, s, ban("x", noon.Add(time.Second)), noon)
	now := noon.Add(time.Hour)
	s.Merge(long, now)
	if r, known := s.Get("ban", "x", false, now); !known || r.Applies(now) {
		t.Errorf("the store has %+v, %v", r, known)
	}
	if list := s.List("ban", long.Until); len(list) > 0 {
		t.Errorf("still remembered: %+v", list)
	}
}

func TestProlongKeepsTheVersionAndNeverShortens(t *testing.T) {
	s, end := New("a~1"), noon.Add(5*time.Hour)
	live, deleted := write(t, s, ban("a", noon.Add(time.Hour)), noon), write(t, s, Record{Kind: "ban", Key: "b", Deleted: true}, noon)
	for _, key := range []string{"a", "b", "unknown"} {
		s.Prolong("ban", key, false, end)
		s.Prolong("ban", key, false, end.Add(-time.Hour))
	}
	live.Until, live.Remembered, deleted.Remembered = end, end, end
	if got, want := s.List("ban", noon), []Record{live, deleted}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestErrorsNameTheLimit(t *testing.T) {
	for limit, r := range map[string]Record{
		"128":       {},
		"256":       {Kind: "k", Key: strings.Repeat("k", MaxSharedKey+1)},
		"printable": {Kind: "k", Key: "a\u200bb"},
		"512":       {Kind: "k", Value: make([]byte, MaxSharedValue+1)},
		"4096":      {Kind: "k", Local: true, Value: make([]byte, MaxLocalValue+1)},
		"720h":      {Kind: "k", Until: noon.Add(MaxSharedLifetime + 1)},
	} {
		if _, err := New("a~1").Write(r, noon); err == nil || !strings.Contains(err.Error(), limit) {
			t.Errorf("got %v, want an error with %q", err, limit)
		}
	}
}

func TestAFullStoreAcceptsLocalRecordsAndFreesExpiredOnes(t *testing.T) {
	for name, c := range map[string]struct{ kinds, size, fit int }{
		"one kind":  {1, 0, MaxOfKind},
		"all kinds": {8, 0, MaxRecords},
		"bytes":     {8, MaxSharedValue, maxBytes / (5 + MaxSharedValue)},
	} {
		s, end := New("a~1"), noon.Add(time.Hour)
		record := func(i int, until time.Time) Record {
			return Record{Kind: fmt.Sprint(i % c.kinds), Key: fmt.Sprintf("%05d", i), Value: bytes.Repeat([]byte{1}, c.size), Until: until}
		}
		for i := range c.fit {
			write(t, s, record(i, end), noon)
		}
		if _, err := s.Write(record(c.fit, end), noon); !errors.Is(err, ErrFull) {
			t.Errorf("%s: one more record: %v", name, err)
		}
		local := record(c.fit, end)
		local.Local = true
		write(t, s, local, noon)
		write(t, s, record(0, end), noon)
		write(t, s, record(c.fit, end.Add(time.Hour)), end)
	}
}

func TestEndedRecordsCountAgainstNoLimitAndStillDefeatOlderOnes(t *testing.T) {
	s, now := New("a~1"), noon
	replaced := []Record{write(t, s, ban("long", noon.Add(24*time.Hour)), now), write(t, s, Record{Kind: "drain", Until: noon.Add(time.Hour)}, now)}
	write(t, s, ban("long", noon.Add(time.Second)), now)
	write(t, s, Record{Kind: "drain", Deleted: true}, now)
	for i := range 3 * maxEnded {
		if i%1000 == 0 {
			now = now.Add(time.Second)
		}
		r := ban(fmt.Sprint(i), now.Add(time.Second))
		r.Value, r.Remembered, r.Deleted = make([]byte, MaxSharedValue), now.Add(time.Hour), i%2 == 0
		write(t, s, r, now)
	}
	for _, r := range replaced {
		if s.Merge(r, now) {
			t.Errorf("%+v has returned", r)
		}
	}
	if n := len(all(s, now)); n > maxEnded+MaxOfKind {
		t.Errorf("the store holds %d records", n)
	}
}

func TestSubscribersAreSignalledForTheirKinds(t *testing.T) {
	s := New("a~1")
	changed, stop := s.Subscribe("ban")
	expect := func(after string, want bool) {
		t.Helper()
		got := len(changed) > 0
		if got {
			<-changed
		}
		if got != want {
			t.Errorf("after %s: signalled is %v", after, got)
		}
	}
	write(t, s, Record{Kind: "drain", Local: true, Until: noon.Add(time.Hour)}, noon)
	expect("another kind", false)
	r := write(t, s, ban("x", noon.Add(time.Hour)), noon)
	expect("a write", true)
	s.Merge(r, noon)
	expect("a known record", false)
	s.Prolong("ban", "x", false, noon.Add(2*time.Hour))
	expect("Prolong", true)
	s.ForgetShared()
	expect("ForgetShared", true)
	if left := all(s, noon); len(left) != 1 || !left[0].Local {
		t.Errorf("ForgetShared left %+v", left)
	}
	stop()
	s.Merge(r, noon)
	expect("stop", false)
}

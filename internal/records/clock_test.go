package records

import (
	"errors"
	"math"
	"testing"
	"time"
	"unsafe"

	"github.com/mqedge/mqedge/internal/test/must"
)

const day = 24 * time.Hour

// eachEarlyTime runs a test with the times at which a host may start, although it has stopped at noon.
func eachEarlyTime(t *testing.T, test func(t *testing.T, early time.Time)) {
	for _, early := range []time.Time{noon.Add(-3 * day), time.Unix(10, 0)} {
		t.Run(early.Format(time.DateOnly), func(t *testing.T) { test(t, early) })
	}
}

func restarted(t *testing.T, s *Store, stopped, started time.Time) *Store {
	t.Helper()
	next := New(s.owner + "0")
	must.Succeed(t, next.Restore(s.Snapshot(stopped, false), started))
	return next
}

func wantApplies(t *testing.T, s *Store, key string, now time.Time, want bool) {
	t.Helper()
	if r, _ := s.Get("ban", key, false, now); r.Applies(now) != want {
		t.Errorf("at %v, %s has %+v for %s; want it to apply: %v", now, s.owner, r, key, want)
	}
}

func TestAnEarlyClockKeepsRestoredRecordsUntilTheirTime(t *testing.T) {
	eachEarlyTime(t, func(t *testing.T, early time.Time) {
		s := New("a~1")
		write(t, s, Record{Kind: "ban", Key: "ended", Until: noon.Add(-time.Minute), Remembered: noon.Add(time.Hour)}, noon.Add(-time.Hour))
		write(t, s, ban("short", noon.Add(time.Minute)), noon)
		long := write(t, s, ban("long", noon.Add(time.Hour)), noon)
		s = restarted(t, s, noon, early)
		for range 2 {
			if got, _ := s.Get("ban", "long", false, early); !got.SameVersion(long) {
				t.Errorf("restored %+v, want %+v", got, long)
			}
			wantApplies(t, s, "ended", early, false)
			wantApplies(t, s, "short", early, true)
			wantApplies(t, s, "short", early.Add(time.Minute), false)
			wantApplies(t, s, "long", early, true)
			wantApplies(t, s, "long", noon.Add(time.Minute), true)
			wantApplies(t, s, "long", noon.Add(time.Hour), false)
			s = restarted(t, s, early, early)
		}
	})
}

func TestADeletionWithAnEarlyClockEndsARestoredRecordEverywhere(t *testing.T) {
	eachEarlyTime(t, func(t *testing.T, early time.Time) {
		a, onTime := New("a~1"), New("b~1")
		old := write(t, a, ban("x", noon.Add(day)), noon)
		onTime.Merge(old, noon)
		a, alsoEarly := restarted(t, a, noon, early), restarted(t, onTime, noon, early)
		deletion := write(t, a, Record{Kind: "ban", Key: "x", Deleted: true}, early)
		alsoEarly.Merge(deletion, early)
		wantApplies(t, alsoEarly, "x", early, false)
		onTime.Merge(deletion, noon)
		wantApplies(t, onTime, "x", noon, false)
		for _, now := range []time.Time{early, noon} {
			a = restarted(t, a, early, now)
			a.Merge(old, now)
			wantApplies(t, a, "x", now, false)
		}
	})
}

func TestRestoredStampsDoNotWeakenTheTestOfClocks(t *testing.T) {
	eachEarlyTime(t, func(t *testing.T, early time.Time) {
		s := New("a~1")
		write(t, s, ban("x", noon.Add(day)), noon)
		s = restarted(t, s, noon, early)
		for key, written := range map[string]time.Time{"other": noon, "x": noon.Add(2 * day)} {
			if _, err := s.Accept(write(t, New("b~1"), ban(key, written.Add(day)), written), early); !errors.Is(err, ErrClock) {
				t.Errorf("%s: %v", key, err)
			}
		}
	})
}

func TestOtherMembersAcceptNewRecordsAfterAWrongClockWasCorrected(t *testing.T) {
	s, wrong := New("a~1"), noon.AddDate(10, 0, 0)
	write(t, s, ban("x", wrong.Add(day)), wrong)
	s = restarted(t, s, wrong, noon)
	write(t, s, Record{Kind: "ban", Key: "new", Local: true, Until: noon.Add(day)}, noon) // The shared record has to override this one.
	write(t, s, Record{Kind: "ban", Key: "x", Deleted: true}, noon)
	r := write(t, s, ban("new", noon.Add(day)), noon)
	_, err := New("b~1").Accept(r, noon)
	must.Succeed(t, err)
	if restarted(t, s, noon, noon).AwaitsClock(r, noon) {
		t.Error("after another restart, the new record would not be sent")
	}
}

func TestStampsStillRiseAfterTheClockIsSetBack(t *testing.T) {
	s := New("a~1")
	before := write(t, s, ban("first", noon.Add(day)), noon)
	for _, key := range []string{"second", "third"} {
		r := write(t, s, ban(key, noon), noon.Add(-3*day))
		if !r.After(before) {
			t.Errorf("%+v is not after %+v", r, before)
		}
		before = r
	}
}

func TestAStampThatNoWriteCouldFollowIsNotRestored(t *testing.T) {
	r := Record{Kind: "ban", Owner: "a~1", Stamp: math.MaxUint64, Until: noon.Add(day)}
	if err := New("a~2").Keep([]Record{r}, noon); !errors.Is(err, ErrClock) {
		t.Error(err)
	}
}

// setForward returns what time.Now would have returned in place of now after a step of the clock. Package time cannot make such a value,
// so this changes the monotonic reading, which is its second field.
func setForward(now time.Time, step time.Duration) time.Time {
	later := now.Add(step)
	(*[2]int64)(unsafe.Pointer(&later))[1] -= int64(step)
	return later
}

func TestARecordFromBeforeTheClockWasSetIsSavedWithItsRemainingTime(t *testing.T) {
	s, early := New("a~1"), time.Now()
	write(t, s, ban("x", early.Add(time.Hour)), early)
	set := setForward(early, 100*day)
	wantApplies(t, s, "x", set, true)
	s = restarted(t, s, set, set)
	wantApplies(t, s, "x", set.Add(59*time.Minute), true)
	wantApplies(t, s, "x", set.Add(61*time.Minute), false)
}

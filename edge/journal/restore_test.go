package journal

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"
)

func texts(l EventList) (out []string) {
	for _, e := range l.Events {
		out = append(out, e.Text)
	}
	return out
}

func TestACursorOfThePreviousProcessMissesNoEvent(t *testing.T) {
	old, next := New(io.Discard), New(io.Discard)
	old.Logger().Info("before")
	cursor := old.Events(0).Last
	next.Logger().Info("early")
	next.RestoreEvents(old.Events(0))
	old.Logger().Info("during")
	next.Logger().Info("before")
	next.RestoreEvents(old.Events(0))
	old.Logger().Info("too late")
	next.Logger().Info("after")

	if got, want := texts(next.Events(cursor)), []string{"during", "early", "before", "after"}; !slices.Equal(got, want) {
		t.Errorf("since the start of the upgrade: %q, want %q", got, want)
	}
	if got, want := texts(next.Events(old.Events(0).Last)), []string{"early", "before", "after"}; !slices.Equal(got, want) {
		t.Errorf("since the last event of the previous process: %q, want %q", got, want)
	}
	if got, want := next.Events(0).Events[0], old.Events(0).Events[0]; got.ID != want.ID || got.Count != 1 || !got.Time.Equal(want.Time) {
		t.Errorf("the first event is %+v, want %+v", got, want)
	}
}

func TestRestoredEventsStayWithinTheLimit(t *testing.T) {
	old, next := New(io.Discard), New(io.Discard)
	for i := range maxEvents + 3 {
		old.AddEvent(time.Now(), slog.LevelInfo, fmt.Sprint(i), nil, 1)
	}
	next.Logger().Info("own")
	next.RestoreEvents(old.Events(0))
	if l := next.Events(0); len(l.Events) != maxEvents || l.Forgotten != 4 || l.Events[maxEvents-1].Text != "own" {
		t.Errorf("%d events, %d forgotten", len(l.Events), l.Forgotten)
	}
}

func TestTheHistoryContinuesInTheNextProcess(t *testing.T) {
	encode := func(j *Journal) []byte {
		data, err := json.Marshal(j.History(0))
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	add := func(j *Journal, i int) {
		v := float32(i)
		j.AddSample(time.Unix(int64(i), 0).UTC(), Sample{
			Listeners: map[string]ListenerSample{"l": {v, v + 1, v + 2, v + 3, v + 4, v + 5, v + 6, Unknown, v + 8}},
			Upstreams: map[string]UpstreamSample{"u": {v, v + 1, v + 2, v + 3, v + 4}},
			Calls:     map[string]CallSample{"u": {v, v + 1, v + 2, v + 3}},
		})
	}
	for _, n := range []int{0, 3, ringSize + 7} {
		old, next := New(io.Discard), New(io.Discard)
		for i := range n {
			add(old, i)
		}
		var passed History
		if err := json.Unmarshal(encode(old), &passed); err != nil {
			t.Fatal(err)
		}
		add(next, -1)
		next.RestoreHistory(passed)
		add(old, n)
		add(next, n)
		if got, want := encode(next), encode(old); !slices.Equal(got, want) {
			t.Errorf("after %d samples:\ngot  %s\nwant %s", n, got, want)
		}
	}
}

package journal

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// addActive adds the samples with the numbers from+1 to to.
func addActive(j *Journal, from, to int, active func(i int) float32) {
	for i := from; i < to; i++ {
		j.AddSample(noon.Add(time.Duration(i)*SampleEvery), Sample{Listeners: map[string]ListenerSample{"l": {Active: active(i), MessagesIn: Unknown}}})
	}
}

// viaJSON returns a value as the next process gets it.
func viaJSON[T any](t *testing.T, v T) (decoded T) {
	t.Helper()
	data, err := json.Marshal(v)
	must.Succeed(t, err)
	must.Succeed(t, json.Unmarshal(data, &decoded))
	return decoded
}

func TestASingleSampleIsVisibleInTheDay(t *testing.T) {
	j := New(io.Discard)
	unusual := map[int]float32{0: Unknown, samplesPerPeriod - 1: 1500, samplesPerPeriod: 0, samplesPerPeriod + 1: 20}
	addActive(j, 0, 2*samplesPerPeriod+2, func(i int) float32 {
		if v, found := unusual[i]; found {
			return v
		}
		return 10
	})
	d := j.Day()
	for name, test := range map[string]struct {
		got  History
		want Series
	}{"mean": {d.Mean, Series{20, 10, 10}}, "min": {d.Min, Series{10, 0, 10}}, "max": {d.Max, Series{1500, 20, 10}}} {
		h := test.got
		if l := h.Listeners[0]; !slices.Equal(l.Active, test.want) || l.MessagesIn[0] == l.MessagesIn[0] {
			t.Errorf("%s: got %v and the messages %v, want %v and unknown messages", name, l.Active, l.MessagesIn, test.want)
		}
		if h.Seconds != 300 || h.Last != 3 || !h.Time.Equal(noon.Add(10*time.Minute)) {
			t.Errorf("%s: period %d of %v seconds begins at %v", name, h.Last, h.Seconds, h.Time)
		}
	}
}

func TestTheDayKeepsTheLatestPeriodsOfCurrentListeners(t *testing.T) {
	j := New(io.Discard)
	addActive(j, 0, (ringSize+2)*samplesPerPeriod, func(i int) float32 { return float32(i / samplesPerPeriod) })
	if got := j.Day().Mean.Listeners[0].Active; len(got) != ringSize || got[0] != 2 || got[ringSize-1] != ringSize+1 {
		t.Errorf("got %v", got)
	}
	j.AddSample(noon, Sample{})
	if got := j.Day().Max.Listeners; len(got) != 0 {
		t.Errorf("%d removed listeners are kept", len(got))
	}
}

func TestTheDayContinuesInTheNextProcess(t *testing.T) {
	active := func(i int) float32 { return float32(i) }
	for _, n := range []int{0, 2 * samplesPerPeriod, 3*samplesPerPeriod + 7} {
		old, next := New(io.Discard), New(io.Discard)
		addActive(old, 0, n, active)
		next.RestoreHistory(viaJSON(t, old.History(0)))
		next.RestoreDay(viaJSON(t, old.Day()))
		addActive(old, n, n+1, active)
		addActive(next, n, n+1, active)
		if got, want := fmt.Sprint(next.Day()), fmt.Sprint(old.Day()); got != want {
			t.Errorf("after %d samples:\ngot  %s\nwant %s", n, got, want)
		}
	}
}

func TestTheDayBeginsWithTheRecentHistoryIfOnlyThatWasRestored(t *testing.T) {
	var recent History
	must.Succeed(t, json.Unmarshal([]byte(`{"seconds": 2, "last": 452, "listeners": [{"name": "l", "active": [99, 7, 5]}]}`), &recent))
	j := New(io.Discard)
	j.RestoreHistory(recent)
	addActive(j, 452, 453, func(int) float32 { return 3 })
	if got := fmt.Sprint(j.Day().Max.Listeners[0].Active); got != "[NaN NaN NaN 7]" {
		t.Errorf("got %s", got)
	}
}

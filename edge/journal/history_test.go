package journal

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"
)

func TestTheHistoryHasTheLatestSamplesOfCurrentListeners(t *testing.T) {
	var h history
	if got := h.since(0); got.Last != 0 || len(got.Listeners) != 0 {
		t.Errorf("without samples: %+v", got)
	}
	const extra = 5
	for i := range ringSize + extra {
		s := Sample{Listeners: map[string]ListenerSample{"b": {Active: float32(i)}}}
		if i >= ringSize+extra-2 {
			s.Listeners["a"] = ListenerSample{Active: float32(i)}
		}
		if i == 0 {
			s.Listeners["gone"] = ListenerSample{Active: 1}
		}
		h.add(noon.Add(time.Duration(i)*SampleEvery), s)
	}
	got := h.since(0)
	if len(got.Listeners) != 2 || got.Last != ringSize+extra || got.Seconds != 2 {
		t.Fatalf("%d listeners, last %d", len(got.Listeners), got.Last)
	}
	b := got.Listeners[1]
	if b.Name != "b" || len(b.Active) != ringSize || b.Active[0] != extra || b.Active[ringSize-1] != ringSize+extra-1 {
		t.Errorf("%s: %d samples from %v to %v", b.Name, len(b.Active), b.Active[0], b.Active[len(b.Active)-1])
	}
	a := got.Listeners[0]
	if !math.IsNaN(float64(a.Active[ringSize-3])) || a.Active[ringSize-2] != ringSize+extra-2 {
		t.Errorf("a listener that was added later: %v", a.Active[ringSize-3:])
	}
	if tail := h.since(ringSize + extra - 2).Listeners[1].Active; !slices.Equal(tail, Series{ringSize + extra - 2, ringSize + extra - 1}) {
		t.Errorf("the last two: %v", tail)
	}
	if all := h.since(1 << 40).Listeners[1].Active; len(all) != ringSize {
		t.Errorf("after a number from an earlier process: %d", len(all))
	}
}

func TestTheMemoryForTheHistoryIsBoundedAndSumsStayCorrect(t *testing.T) {
	var h history
	s := Sample{Upstreams: map[string]UpstreamSample{}, Calls: map[string]CallSample{}}
	const extra = 6
	for i := range maxTracks + extra {
		s.Upstreams[fmt.Sprintf("u%03d", i)] = UpstreamSample{Connections: 1, Connects: 1, Failures: 1, Answer: float32(i), Slowest: Unknown}
		if i == 0 || i >= maxTracks+extra-2 {
			s.Calls[fmt.Sprintf("u%03d", i)] = CallSample{Rate: 10, Errors: Unknown, Mean: float32(i), P99: Unknown}
		}
	}
	for i := range 3 {
		h.add(noon.Add(time.Duration(i)*SampleEvery), s)
	}
	got := h.since(2).Upstreams
	if len(got) != maxTracks+1 {
		t.Fatalf("%d upstreams, want %d", len(got), maxTracks+1)
	}
	connections, calls := float32(0), float32(0)
	for _, u := range got {
		connections += u.Connections[0]
		if u.Calls != nil {
			calls += u.Calls.Rate[0]
		}
	}
	if connections != maxTracks+extra || calls != 30 {
		t.Errorf("%v connections and %v calls, want %d and 30", connections, calls, maxTracks+extra)
	}
	rest := got[0]
	if rest.Name != sharedTrackName || rest.Answer[0] != maxTracks+extra-1 || rest.Slowest[0] == rest.Slowest[0] || rest.Calls == nil || rest.Calls.Mean[0] != maxTracks+extra-1 {
		t.Errorf("the others: %+v", rest)
	}
	delete(s.Upstreams, "u000")
	h.add(noon.Add(4*SampleEvery), s)
	h.add(noon.Add(5*SampleEvery), s)
	if got := h.since(4).Upstreams; len(got) != maxTracks+1 || got[0].Connections[0] != extra-1 {
		t.Errorf("after one was removed: %d upstreams, %v connections of the others", len(got), got[0].Connections)
	}
}

package journal

import (
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// SampleEvery is the time between two samples of the history.
	SampleEvery = 2 * time.Second
	// samples is the length of each series: ten minutes of samples, or 25 hours of periods.
	samples = 300
	// maxTracks bounds the memory, with about 11 KB for each track in each of the four timelines. Further listeners share one track, and so do further upstreams.
	maxTracks = 64
	// others is the name of the shared track.
	others = "(others)"
)

// Unknown is the value of something that could not be measured.
var Unknown = float32(math.NaN())

// track is the history of one listener or upstream. Its series are ring buffers.
type track struct {
	name   string
	series [][samples]float32
	seen   uint64 // the latest sample
}

// newTrack returns a track with that many series, whose values are all unknown.
func newTrack(name string, series int) *track {
	t := &track{name: name, series: make([][samples]float32, series)}
	for s := range t.series {
		for at := range t.series[s] {
			t.series[s][at] = Unknown
		}
	}
	return t
}

// tracks has the histories of all current listeners or upstreams.
type tracks []*track

// putAll adds a sample. Values that share a track are combined, so that sums stay correct. The calls of an upstream have their own
// track if the upstream has one, so owners are the tracks of upstreams.
func (ts *tracks) putAll(number uint64, owners *tracks, sample map[string][]float32, combine func(series int, a, b float32) float32) {
	var rest []float32
	for _, name := range slices.Sorted(maps.Keys(sample)) {
		if owners.fits(name) {
			ts.put(number, name, sample[name])
			continue
		}
		if rest == nil {
			rest = slices.Clone(sample[name])
			continue
		}
		for i, v := range sample[name] {
			switch {
			case rest[i] != rest[i]:
				rest[i] = v
			case v == v:
				rest[i] = combine(i, rest[i], v)
			}
		}
	}
	if rest != nil {
		ts.put(number, others, rest)
	}
}

// fits reports whether a name has its own track or can get one.
func (ts *tracks) fits(name string) bool {
	own := 0
	for _, t := range *ts {
		if t.name == name {
			return true
		}
		if t.name != others {
			own++
		}
	}
	return own < maxTracks
}

// put adds the values of one track.
func (ts *tracks) put(number uint64, name string, values []float32) {
	t := ts.find(name)
	if t == nil {
		t = newTrack(name, len(values))
		*ts = append(*ts, t)
	}
	t.seen = number
	for s, v := range values[:min(len(values), len(t.series))] {
		t.series[s][number%samples] = v
	}
}

// forget removes the tracks that have no value in this sample.
func (ts *tracks) forget(number uint64) {
	*ts = slices.DeleteFunc(*ts, func(t *track) bool { return t.seen != number })
}

// keepOnly removes the tracks that current does not have, and sorts the rest.
func (ts *tracks) keepOnly(current tracks) {
	*ts = slices.DeleteFunc(*ts, func(t *track) bool { return current.find(t.name) == nil })
	ts.sort()
}

func (ts *tracks) sort() {
	slices.SortFunc(*ts, func(a, b *track) int { return strings.Compare(a.name, b.name) })
}

// find returns the track of this name, or nil.
func (ts *tracks) find(name string) *track {
	if i := slices.IndexFunc(*ts, func(t *track) bool { return t.name == name }); i >= 0 {
		return (*ts)[i]
	}
	return nil
}

// tail returns a copy of the last n values of a series.
func (t *track) tail(series int, last uint64, n int) Series {
	out := make(Series, n)
	for i := range out {
		out[i] = t.series[series][(last-uint64(n-1-i))%samples]
	}
	return out
}

// history keeps the latest samples, and a summary of the latest day. The zero value is empty.
type history struct {
	mu     sync.Mutex
	recent timeline
	day    day
}

func (h *history) add(now time.Time, s Sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.recent.add(now, s)
	h.day.update(&h.recent)
}

func (h *history) since(number uint64) History {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.recent.since(number, SampleEvery)
}

func (h *history) lastDay() Day {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.day.all()
}

// timeline has the tracks of all listeners and upstreams at one resolution.
type timeline struct {
	last      uint64
	at        time.Time
	listeners tracks
	upstreams tracks
	calls     tracks
}

func (l *timeline) kinds() [3]*tracks { return [...]*tracks{&l.listeners, &l.upstreams, &l.calls} }

func (l *timeline) add(now time.Time, s Sample) {
	listeners, upstreams, calls := valuesOf(s.Listeners), valuesOf(s.Upstreams), valuesOf(s.Calls)
	l.last++
	l.at = now
	for _, of := range []struct {
		tracks, owners *tracks
		values         map[string][]float32
		times          int // the first series that is a duration: those have a maximum, not a sum
	}{
		{&l.listeners, &l.listeners, listeners, listenerSeries},
		{&l.upstreams, &l.upstreams, upstreams, seriesAnswer},
		{&l.calls, &l.upstreams, calls, seriesMean},
	} {
		ts := of.tracks
		ts.putAll(l.last, of.owners, of.values, func(series int, a, b float32) float32 {
			if series >= of.times {
				return max(a, b)
			}
			return a + b
		})
		ts.forget(l.last)
		ts.sort()
	}
}

// since returns the samples after a number. A number from the future belongs to an earlier process, so all are returned.
func (l *timeline) since(number uint64, every time.Duration) History {
	if number > l.last {
		number = 0
	}
	n := int(min(l.last-number, samples))
	out := History{Seconds: every.Seconds(), Last: l.last, Time: l.at}
	for _, t := range l.listeners {
		of := func(series int) Series { return t.tail(series, l.last, n) }
		out.Listeners = append(out.Listeners, ListenerHistory{
			Name: t.name, Active: of(seriesActive), Accepted: of(seriesAccepted), Served: of(seriesServed), Refused: of(seriesRefused),
			BytesIn: of(seriesIn), BytesOut: of(seriesOut), MessagesIn: of(seriesMessagesIn), MessagesOut: of(seriesMessagesOut), ActiveGRPC: of(seriesActiveGRPC),
		})
	}
	for _, t := range l.upstreams {
		of := func(series int) Series { return t.tail(series, l.last, n) }
		u := UpstreamHistory{
			Name: t.name, Connections: of(seriesConnections), Connects: of(seriesConnects), Failures: of(seriesFailures),
			Answer: of(seriesAnswer), Slowest: of(seriesSlowest),
		}
		if calls := l.calls.find(t.name); calls != nil {
			of := func(series int) Series { return calls.tail(series, l.last, n) }
			u.Calls = &CallHistory{Rate: of(seriesRate), Errors: of(seriesErrors), Mean: of(seriesMean), P99: of(seriesP99)}
		}
		out.Upstreams = append(out.Upstreams, u)
	}
	return out
}

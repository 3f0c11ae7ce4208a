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
	// ringSize is the number of values in a series: ten minutes of samples, or 25 hours of the five-minute periods of a [Day].
	ringSize = 300
	// maxTracks bounds the memory: a track takes about 11 KB in each timeline (recent, and the day's mean, min and max). Further listeners
	// share one track, and so do further upstreams.
	maxTracks       = 64
	sharedTrackName = "(others)"
)

// Unknown is the value of something that could not be measured.
var Unknown = float32(math.NaN())

func isUnknown(v float32) bool { return math.IsNaN(float64(v)) }

// track is the history of one listener or upstream. It has one series per metric: a ring buffer, indexed by the sample's sequence number.
type track struct {
	name    string
	series  [][ringSize]float32
	lastSeq uint64
}

// newTrack returns a track with that many series, whose values are all unknown.
func newTrack(name string, series int) *track {
	t := &track{name: name, series: make([][ringSize]float32, series)}
	for s := range t.series {
		for at := range t.series[s] {
			t.series[s][at] = Unknown
		}
	}
	return t
}

// tracks has the histories of all current listeners or upstreams.
type tracks []*track

// putAll adds a sample. Names beyond maxTracks are combined in the shared track, so that sums stay correct.
//
// limitBy decides which names get their own track. It is ts itself, except for gRPC calls: there it is the upstreams' tracks, so that an
// upstream and its calls are combined alike.
func (ts *tracks) putAll(seq uint64, limitBy *tracks, sample map[string][]float32, combine func(series int, a, b float32) float32) {
	var shared []float32
	for _, name := range slices.Sorted(maps.Keys(sample)) {
		if limitBy.hasCapacityFor(name) {
			ts.put(seq, name, sample[name])
			continue
		}
		if shared == nil {
			shared = slices.Clone(sample[name])
			continue
		}
		for i, v := range sample[name] {
			switch {
			case isUnknown(shared[i]):
				shared[i] = v
			case !isUnknown(v):
				shared[i] = combine(i, shared[i], v)
			}
		}
	}
	if shared != nil {
		ts.put(seq, sharedTrackName, shared)
	}
}

// hasCapacityFor reports whether a name has its own track or can get one.
func (ts *tracks) hasCapacityFor(name string) bool {
	own := 0
	for _, t := range *ts {
		if t.name == name {
			return true
		}
		if t.name != sharedTrackName {
			own++
		}
	}
	return own < maxTracks
}

// put adds the values of one track.
func (ts *tracks) put(seq uint64, name string, values []float32) {
	t := ts.find(name)
	if t == nil {
		t = newTrack(name, len(values))
		*ts = append(*ts, t)
	}
	t.lastSeq = seq
	for s, v := range values[:min(len(values), len(t.series))] {
		t.series[s][seq%ringSize] = v
	}
}

// removeStale removes the tracks that have no value in this sample.
func (ts *tracks) removeStale(seq uint64) {
	*ts = slices.DeleteFunc(*ts, func(t *track) bool { return t.lastSeq != seq })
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
		out[i] = t.series[series][(last-uint64(n-1-i))%ringSize]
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

func (h *history) since(seq uint64) History {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.recent.since(seq, SampleEvery)
}

func (h *history) lastDay() Day {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.day.all()
}

// timeline has the tracks of all listeners and upstreams at one resolution.
type timeline struct {
	last      uint64    // The sequence number of the latest sample.
	at        time.Time // The time of that sample.
	listeners tracks
	upstreams tracks
	calls     tracks
}

func (l *timeline) kinds() [3]*tracks { return [...]*tracks{&l.listeners, &l.upstreams, &l.calls} }

func (l *timeline) add(now time.Time, s Sample) {
	listeners, upstreams, calls := valuesOf(s.Listeners), valuesOf(s.Upstreams), valuesOf(s.Calls)
	l.last++
	l.at = now
	const noDurations = listenerSeriesCount // An index past the last series.
	for _, kind := range []struct {
		tracks, limitBy *tracks
		values          map[string][]float32
		firstDuration   int // Series from this index on are durations, which are combined by maximum, not by sum.
	}{
		{tracks: &l.listeners, limitBy: &l.listeners, values: listeners, firstDuration: noDurations},
		{tracks: &l.upstreams, limitBy: &l.upstreams, values: upstreams, firstDuration: seriesLatency},
		{tracks: &l.calls, limitBy: &l.upstreams, values: calls, firstDuration: seriesMean},
	} {
		ts := kind.tracks
		ts.putAll(l.last, kind.limitBy, kind.values, func(series int, a, b float32) float32 {
			if series >= kind.firstDuration {
				return max(a, b)
			}
			return a + b
		})
		ts.removeStale(l.last)
		ts.sort()
	}
}

// since returns the samples after a sequence number. A number from the future belongs to an earlier process, so all are returned.
func (l *timeline) since(seq uint64, every time.Duration) History {
	if seq > l.last {
		seq = 0
	}
	n := int(min(l.last-seq, ringSize))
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
			Answer: of(seriesLatency), Slowest: of(seriesSlowest),
		}
		if calls := l.calls.find(t.name); calls != nil {
			of := func(series int) Series { return calls.tail(series, l.last, n) }
			u.Calls = &CallHistory{Rate: of(seriesRate), Errors: of(seriesErrors), Mean: of(seriesMean), P99: of(seriesP99)}
		}
		out.Upstreams = append(out.Upstreams, u)
	}
	return out
}

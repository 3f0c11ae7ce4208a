package journal

import (
	"math"
	"time"
)

// samplesPerPeriod makes one period of a [Day] five minutes long.
const samplesPerPeriod = 150

// Day is the response of /api/v1/history/day: the history in periods of five minutes. A mean alone would hide a short burst or outage, so
// each period also has its lowest and its highest sample. The latest period is incomplete, and [History].Time is its beginning.
type Day struct {
	Mean History `json:"mean"`
	Min  History `json:"min"`
	Max  History `json:"max"`
}

// day stores a [Day]. Its timelines have one value per period, not per sample. The zero value is empty.
type day struct{ mean, min, max timeline }

// update computes the current period from the recent samples, which always cover that period.
func (d *day) update(recent *timeline) {
	d.mean.summarise(recent, func(s summary) float32 { return float32(s.sum / float64(s.count)) })
	d.min.summarise(recent, func(s summary) float32 { return s.min })
	d.max.summarise(recent, func(s summary) float32 { return s.max })
}

func (d *day) all() Day {
	const every = samplesPerPeriod * SampleEvery
	return Day{Mean: d.mean.since(0, every), Min: d.min.since(0, every), Max: d.max.since(0, every)}
}

// summarise recomputes l's values for the current period, the one that contains the latest sample of recent. A timeline has three groups of
// tracks (listeners, upstreams and calls). A track belongs to one listener or upstream, and has one series of values per metric.
func (l *timeline) summarise(recent *timeline, pick func(summary) float32) {
	// The field last counts from 1: samples in recent, and periods in l.
	sampleIndex := recent.last - 1
	period, samplesInPeriod := sampleIndex/samplesPerPeriod+1, sampleIndex%samplesPerPeriod+1
	if period != l.last && period != l.last+1 {
		*l = timeline{} // An upgrade has restored only one of l and recent, so their period numbers disagree.
	}
	l.last, l.at = period, recent.at.Add(-time.Duration(samplesInPeriod-1)*SampleEvery)
	for group, sampleTracks := range recent.kinds() {
		periodTracks := l.kinds()[group]
		for _, t := range *sampleTracks {
			values := make([]float32, len(t.series))
			for series := range values {
				values[series] = Unknown
				if s := t.summary(series, recent.last, samplesInPeriod); s.count > 0 {
					values[series] = pick(s)
				}
			}
			periodTracks.put(period, t.name, values)
		}
		periodTracks.keepOnly(*sampleTracks) // Drop the tracks that recent no longer has.
	}
}

// summary describes the known values of a series within a period.
type summary struct {
	count    int
	sum      float64
	min, max float32
}

// summary describes the n values of a series that end with the sample number last.
func (t *track) summary(series int, last, n uint64) summary {
	s := summary{min: math.MaxFloat32, max: -math.MaxFloat32}
	for age := range n {
		if v := t.series[series][(last-age)%ringSize]; !isUnknown(v) {
			s = summary{count: s.count + 1, sum: s.sum + float64(v), min: min(s.min, v), max: max(s.max, v)}
		}
	}
	return s
}

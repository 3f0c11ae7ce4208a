package journal

import (
	"math"
	"time"
)

// perPeriod is the number of samples that one value of a [Day] summarises: those of five minutes.
const perPeriod = 150

// Day is the response of /api/v1/history/day: the history in periods of five minutes. A mean alone would hide a short burst or outage, so
// each period also has its lowest and its highest sample. The latest period is incomplete, and Time is its beginning.
type Day struct {
	Mean History `json:"mean"`
	Min  History `json:"min"`
	Max  History `json:"max"`
}

// day keeps the latest periods. The zero value is empty.
type day struct{ mean, min, max timeline }

// update computes the current period from the recent samples, which always contain all of it.
func (d *day) update(recent *timeline) {
	d.mean.summarise(recent, func(s summary) float32 { return float32(s.sum / float64(s.count)) })
	d.min.summarise(recent, func(s summary) float32 { return s.min })
	d.max.summarise(recent, func(s summary) float32 { return s.max })
}

func (d *day) all() Day {
	const every = perPeriod * SampleEvery
	return Day{Mean: d.mean.since(0, every), Min: d.min.since(0, every), Max: d.max.since(0, every)}
}

// summarise sets the values of the period that has the latest of the recent samples.
func (l *timeline) summarise(recent *timeline, pick func(summary) float32) {
	period, n := (recent.last-1)/perPeriod+1, (recent.last-1)%perPeriod+1
	if period != l.last && period != l.last+1 {
		*l = timeline{} // An upgrade has restored only one of the two, so the earlier periods have other numbers.
	}
	l.last, l.at = period, recent.at.Add(-time.Duration(n-1)*SampleEvery)
	for kind, from := range recent.kinds() {
		to := l.kinds()[kind]
		for _, t := range *from {
			values := make([]float32, len(t.series))
			for series := range values {
				values[series] = Unknown
				if s := t.summary(series, recent.last, n); s.count > 0 {
					values[series] = pick(s)
				}
			}
			to.put(period, t.name, values)
		}
		to.keepOnly(*from)
	}
}

// summary describes the known values of a series within a period.
type summary struct {
	count    int
	sum      float64
	min, max float32
}

// summary describes the last n values of a series.
func (t *track) summary(series int, last, n uint64) summary {
	s := summary{min: math.MaxFloat32, max: -math.MaxFloat32}
	for age := range n {
		if v := t.series[series][(last-age)%samples]; v == v {
			s = summary{count: s.count + 1, sum: s.sum + float64(v), min: min(s.min, v), max: max(s.max, v)}
		}
	}
	return s
}

package exhook_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

// modelSite describes hook servers, their sidecars and their load.
type modelSite struct {
	seed                       uint64
	servers, workers, sidecars int
	settings                   exhook.Hooks
	maxConnections             int  // Of each endpoint, in each sidecar.
	withoutExHook              bool // The upstream has no exhook section.

	login    []hook.Hook
	messages float64                     // The share of the arrivals that are messages.
	work     map[hook.Hook]time.Duration // The average time of a call once a step or a ramp is over.
	jitter   float64                     // The share by which a call may be quicker or slower.
	change   change

	load   float64       // The offered work, as a multiple of the capacity.
	rate   float64       // The arrivals per second that make this load.
	burst  time.Duration // How long the load lasts, with a fifth of the capacity before and after it. 0 means that it is steady.
	warmUp time.Duration // What arrives earlier is not counted.
	length time.Duration
}

// change is what happens to the time of the calls, from troubleBegins on.
type change struct {
	kind   string
	lasts  time.Duration // The length of a ramp or a pause.
	before float64       // The time of a call before a step or a ramp, as a share of the time after it.
}

const (
	troubleBegins = 3 * time.Second
	quickestCall  = 5 * ms
	slowestCall   = 3500 * ms
	lowestLoad    = 0.2
	// usualCalls is the capacity in calls per second above which a site is scaled down, because the calls decide what a seed costs.
	usualCalls = 150
)

// dice draws the values of a site.
type dice struct{ *rand.Rand }

func oneOf[T any](d dice, values ...T) T { return values[d.IntN(len(values))] }

// between draws each order of magnitude equally often.
func (d dice) between(low, high float64) float64 { return low * math.Pow(high/low, d.Float64()) }

func (d dice) duration(low, high time.Duration) time.Duration {
	return time.Duration(d.between(float64(low), float64(high)))
}

func drawSite(seed uint64) modelSite {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	s := modelSite{
		seed: seed, servers: 1 + d.IntN(3), workers: oneOf(d, 4, 10, 30, 100, unlimited), sidecars: oneOf(d, 1, 1, 2, 3, 5, 10),
		messages: oneOf(d, 0, 0, 0.5, 0.9), jitter: oneOf(d, 0.05, 0.15, 0.3),
		load: lowestLoad + (3-lowestLoad)*d.Float64(), burst: oneOf(d, 0, d.duration(time.Second, 12*time.Second)), length: 30 * time.Second,
	}
	s.login = slices.Clone(wholeLogin)
	for hooks := 1 + d.IntN(4); len(s.login) > hooks; {
		if i := d.IntN(len(s.login)); s.login[i] != hook.ClientAuthenticate {
			s.login = slices.Delete(s.login, i, i+1)
		}
	}
	slowest := max(d.duration(quickestCall, slowestCall), d.duration(quickestCall, slowestCall))
	s.work = make(map[hook.Hook]time.Duration)
	for _, h := range s.hooks() {
		s.work[h] = oneOf(d, slowest, slowest, d.duration(quickestCall, slowest))
	}
	s.change = oneOf(d,
		change{kind: "steady"},
		change{kind: "step", before: d.between(float64(quickestCall)/float64(slowest), 1)},
		change{kind: "ramp", before: d.between(float64(quickestCall)/float64(slowest), 1), lasts: d.duration(2*time.Second, 20*time.Second)},
		change{kind: "pause", lasts: d.duration(time.Second, 10*time.Second)})
	s.setRate(d)
	return s
}

// setRate turns the load into arrivals. Servers with unlimited workers have no capacity, so a drawn rate takes its place.
func (s *modelSite) setRate(d dice) {
	calls := s.messages + (1-s.messages)*float64(len(s.login))
	seconds := s.messages * s.work[hook.MessagePublish].Seconds()
	for _, h := range s.login {
		seconds += (1 - s.messages) * s.work[h].Seconds()
	}
	if s.workers == unlimited {
		s.rate = s.load * d.between(10, usualCalls) / calls
		return
	}
	usualWorkers := int(usualCalls * seconds / calls)
	s.servers = min(s.servers, max(usualWorkers/4, 1))
	s.workers = min(s.workers, max(usualWorkers/s.servers, 4))
	s.rate = s.load * float64(s.servers*s.workers) / seconds
}

func (s modelSite) hooks() []hook.Hook { return append(slices.Clone(s.login), hook.MessagePublish) }

// rateAt returns the arrivals per second.
func (s modelSite) rateAt(at time.Duration) float64 {
	inBurst := at >= troubleBegins && at < troubleBegins+s.burst
	if s.burst == 0 || inBurst {
		return s.rate
	}
	return s.rate / s.load * lowestLoad
}

// end returns when a worker finishes a call that it begins at the given time.
func (c change) end(begin, work time.Duration) time.Duration {
	since := begin - troubleBegins
	switch {
	case c.kind == "pause" && since+work > 0 && since < c.lasts:
		return max(begin+work, troubleBegins+c.lasts)
	case c.before > 0 && since < c.lasts:
		progress := float64(max(since, 0)) / float64(max(c.lasts, 1))
		return begin + time.Duration(float64(work)*(c.before+(1-c.before)*progress))
	}
	return begin + work
}

func (s modelSite) String() string {
	var work []string
	for _, h := range s.hooks() {
		work = append(work, fmt.Sprint(h, " ", s.work[h].Round(ms)))
	}
	return fmt.Sprintf("%d servers with %d workers, %d sidecars, load %.2f (%.0f/s), burst %v, messages %.1f, %v, %s %v from %.2f",
		s.servers, s.workers, s.sidecars, s.load, s.rate, s.burst.Round(ms), s.messages, work,
		s.change.kind, s.change.lasts.Round(ms), s.change.before)
}

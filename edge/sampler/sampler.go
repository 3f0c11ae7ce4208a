// Package sampler reads the counters of listeners and upstreams at regular intervals, and adds their rates to the history in package
// journal. `mqedge top` and the dashboard plot that history. The sampler also adds events for problems that are only counted and not
// logged.
package sampler

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/reason"
)

// Snapshot has the counters of the current listeners and upstreams, by name.
type Snapshot struct {
	Listeners map[string]Listener
	Upstreams map[string]Upstream
	Members   []gossip.Member // This process comes first. Nil without gossip.
}

// Listener is a listener in a [Snapshot].
type Listener struct {
	proxy.Stats
	MQTT bool // The listener counts MQTT messages.
}

// Upstream is an upstream in a [Snapshot].
type Upstream struct {
	Endpoints []admin.Endpoint
	Calls     *exhook.Stats // Nil unless the upstream gets gRPC calls.
}

// Sampler computes rates from consecutive snapshots.
type Sampler struct {
	journal      *journal.Journal
	read         func() Snapshot
	lastSampleAt time.Time // Zero before the first sample.
	listeners    map[string]Listener
	upstreams    map[string]connectCounts
	calls        map[string]callCounts
	aliveMembers map[string]bool // Nil before the first sample.
}

type connectCounts struct{ connects, failures uint64 }

// New returns a sampler that calls read for each sample.
func New(j *journal.Journal, read func() Snapshot) *Sampler { return &Sampler{journal: j, read: read} }

// Run takes samples until ctx ends.
func (s *Sampler) Run(ctx context.Context) {
	for {
		s.takeSample(time.Now())
		if !beat.Sleep(ctx, beat.Until(journal.SampleEvery)) {
			return
		}
	}
}

// takeSample adds one sample. The first has no rates.
func (s *Sampler) takeSample(now time.Time) {
	seconds := 0.0
	if !s.lastSampleAt.IsZero() {
		seconds = now.Sub(s.lastSampleAt).Seconds()
	}
	s.lastSampleAt = now
	snapshot := s.read()
	sample := journal.Sample{Listeners: s.sampleListeners(snapshot.Listeners, now, seconds), Endpoints: sampleEndpoints(snapshot.Upstreams)}
	sample.Upstreams, sample.Calls = s.sampleUpstreams(snapshot.Upstreams, seconds)
	s.journal.AddSample(now, sample)
	s.compareMembers(snapshot.Members, now)
}

// rate returns the increase of a counter per second. A counter that has decreased was reset to zero. 0 seconds means no earlier sample.
func rate(before, now uint64, seconds float64) float32 {
	switch {
	case seconds <= 0:
		return journal.Unknown
	case now < before:
		before = 0
	}
	return float32(float64(now-before) / seconds)
}

func (s *Sampler) sampleListeners(listeners map[string]Listener, now time.Time, seconds float64) map[string]journal.ListenerSample {
	before := s.listeners
	s.listeners = listeners
	out := make(map[string]journal.ListenerSample, len(listeners))
	for name, l := range listeners {
		was, known := before[name]
		elapsed := seconds
		if !known {
			elapsed = 0
		}
		sample := journal.ListenerSample{
			Active:     float32(l.Active),
			ActiveGRPC: float32(l.ActiveGRPC),
			Accepted:   rate(was.Accepted, l.Accepted, elapsed),
			Served:     rate(was.Served, l.Served, elapsed),
			Refused:    rate(total(was.Refused), total(l.Refused), elapsed),
			BytesIn:    rate(was.BytesIn, l.BytesIn, elapsed),
			BytesOut:   rate(was.BytesOut, l.BytesOut, elapsed),

			MessagesIn: journal.Unknown, MessagesOut: journal.Unknown,
		}
		if l.MQTT {
			sample.MessagesIn = rate(was.MessagesIn, l.MessagesIn, elapsed)
			sample.MessagesOut = rate(was.MessagesOut, l.MessagesOut, elapsed)
		}
		out[name] = sample
		s.addRefusals(name, was.Stats, l.Stats, now)
	}
	return out
}

func total(counts map[string]uint64) uint64 {
	sum := uint64(0)
	for _, n := range counts {
		sum += n
	}
	return sum
}

// addRefusals adds events for refusals whose cause an operator can remove. Refusals that clients cause are only counted.
func (s *Sampler) addRefusals(listener string, before, now proxy.Stats, at time.Time) {
	for _, why := range slices.Sorted(maps.Keys(now.Refused)) {
		n := now.Refused[why] - min(before.Refused[why], now.Refused[why])
		if n == 0 || !reason.ForOperators(why) {
			continue
		}
		attrs := []journal.Attribute{{Name: "listener", Value: listener}, {Name: "refused", Value: why}}
		if detail, found := now.LastRefusalDetail(why); found {
			attrs = append(attrs, journal.Attribute{Name: "reason", Value: detail})
		}
		s.journal.AddEvent(at, slog.LevelWarn, "connections were refused", attrs, n)
	}
}

func (s *Sampler) sampleUpstreams(all map[string]Upstream, seconds float64) (upstreams map[string]journal.UpstreamSample, calls map[string]journal.CallSample) {
	before, callsBefore := s.upstreams, s.calls
	s.upstreams, s.calls = make(map[string]connectCounts), make(map[string]callCounts)
	upstreams, calls = make(map[string]journal.UpstreamSample), make(map[string]journal.CallSample)
	for name, up := range all {
		var counts connectCounts
		var connections int64
		var answers []float64
		for _, ep := range up.Endpoints {
			counts.connects += ep.ConnectsTotal
			counts.failures += ep.FailuresTotal
			connections += ep.Connections
			if ep.AnswerSeconds > 0 {
				answers = append(answers, ep.AnswerSeconds)
			}
		}
		s.upstreams[name] = counts
		was, known := before[name]
		elapsed := seconds
		if !known {
			elapsed = 0
		}
		median, slowest := journal.Unknown, journal.Unknown
		if len(answers) > 0 {
			slices.Sort(answers)
			median, slowest = float32(answers[(len(answers)-1)/2]), float32(answers[len(answers)-1])
		}
		upstreams[name] = journal.UpstreamSample{
			Connections: float32(connections),
			Connects:    rateOfSum(was.connects, counts.connects, elapsed),
			Failures:    rateOfSum(was.failures, counts.failures, elapsed),
			Answer:      median,
			Slowest:     slowest,
		}
		if up.Calls != nil {
			c := countCalls(up.Calls.Calls)
			s.calls[name] = c
			calls[name] = c.sampleSince(callsBefore[name], elapsed)
		}
	}
	return upstreams, calls
}

func sampleEndpoints(upstreams map[string]Upstream) map[journal.EndpointKey]journal.EndpointSample {
	out := make(map[journal.EndpointKey]journal.EndpointSample)
	for name, up := range upstreams {
		for _, ep := range up.Endpoints {
			out[journal.EndpointKey{Upstream: name, Address: ep.Address, Name: ep.Name}] = journal.EndpointSample{
				Connections: ep.Connections, InService: ep.State.InService(),
			}
		}
	}
	return out
}

// rateOfSum is rate for a sum over endpoints, which decreases when an endpoint is removed.
func rateOfSum(before, now uint64, seconds float64) float32 {
	return rate(min(before, now), now, seconds)
}

// callCounts are totals for the calls of an upstream.
type callCounts struct {
	count, errors uint64
	seconds       float64
	buckets       map[float64]uint64 // cumulative, by upper bound
}

func countCalls(all []exhook.CallStats) callCounts {
	c := callCounts{buckets: make(map[float64]uint64)}
	for _, m := range all {
		c.count += m.Count
		if m.Code != codes.OK {
			c.errors += m.Count
		}
		c.seconds += m.Seconds
		for bound, n := range m.Buckets {
			c.buckets[bound] += n
		}
	}
	return c
}

// sampleSince returns the sample for the calls after before.
func (c callCounts) sampleSince(before callCounts, seconds float64) journal.CallSample {
	if c.count < before.count {
		before = callCounts{}
	}
	sample := journal.CallSample{
		Rate:   rate(before.count, c.count, seconds),
		Errors: rate(min(before.errors, c.errors), c.errors, seconds),
		Mean:   journal.Unknown,
		P99:    journal.Unknown,
	}
	if n := c.count - before.count; n > 0 && seconds > 0 {
		sample.Mean = float32(max(c.seconds-before.seconds, 0) / float64(n))
		sample.P99 = float32(c.quantile(before, 0.99, n))
	}
	return sample
}

// quantile estimates a duration from the buckets as Prometheus does: it interpolates within a bucket. Durations beyond the last
// bucket count as its bound.
func (c callCounts) quantile(before callCounts, q float64, n uint64) float64 {
	rank := q * float64(n)
	lower, below := 0.0, 0.0
	for _, bound := range slices.Sorted(maps.Keys(c.buckets)) {
		upTo := float64(c.buckets[bound] - min(before.buckets[bound], c.buckets[bound]))
		if upTo >= rank && upTo > below {
			return lower + (bound-lower)*(rank-below)/(upTo-below)
		}
		lower, below = bound, upTo
	}
	return lower
}

// maxNames is the maximum number of names in an event.
const maxNames = 5

// compareMembers adds an event for members that joined. Members that leave are in the log already.
func (s *Sampler) compareMembers(members []gossip.Member, now time.Time) {
	if len(members) == 0 {
		s.aliveMembers = nil
		return
	}
	before := s.aliveMembers
	s.aliveMembers = make(map[string]bool)
	var joined []string
	for _, m := range members[1:] {
		if !m.Alive {
			continue
		}
		s.aliveMembers[m.Name] = true
		if before != nil && !before[m.Name] {
			joined = append(joined, m.Name)
		}
	}
	joined = numtext.FirstOf(joined, maxNames)
	if len(joined) > 0 {
		attrs := []journal.Attribute{{Name: "name", Value: strings.Join(joined, ", ")}}
		s.journal.AddEvent(now, slog.LevelInfo, "gossip member joined", attrs, 1)
	}
}

package endpoints

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/probe"
)

// Mismatches remembers the endpoints for which a probe has found the upstream's send_proxy to be wrong: they expect a PROXY header and get
// none, or the reverse. It is safe for concurrent use.
type Mismatches struct {
	upstream string
	log      *slog.Logger
	nodeOf   func(addr string) string

	mu    sync.Mutex
	found map[string]sighting // By the endpoint's address.
}

type sighting struct {
	mismatch *probe.ProxyMismatch
	at       time.Time // When a probe last found the mismatch.
}

// showMismatchFor is how long a mismatch is shown after it was last seen. It has to expire: without an active health check, probes stop
// once clients connect successfully, so no probe would clear it.
const showMismatchFor = time.Minute

// isRecent is false for the zero value.
func (s sighting) isRecent(now time.Time) bool {
	return s.mismatch != nil && now.Sub(s.at) <= showMismatchFor
}

// NewMismatches returns an empty set. Create a new one when send_proxy changes, because earlier findings no longer apply.
func NewMismatches(upstream string, log *slog.Logger) *Mismatches {
	return &Mismatches{upstream: upstream, log: log, nodeOf: func(string) string { return "" }, found: make(map[string]sighting)}
}

// WithNodesOf makes the log name the nodes of the pool's endpoints, and returns m. It must be called before the first probe.
func (m *Mismatches) WithNodesOf(pool *balancer.Pool) *Mismatches {
	m.nodeOf = pool.NodeOf
	return m
}

// has reports whether the latest conclusive probe of the endpoint found a mismatch, however long ago.
func (m *Mismatches) has(addr string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.found[addr].mismatch != nil
}

// Explain adds a recent mismatch to the reason that is shown for an endpoint, unless the reason names it already.
func (m *Mismatches) Explain(addr, reason string, now time.Time) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	seen := m.found[addr]
	if !seen.isRecent(now) || seen.mismatch.IsNamedIn(reason) {
		return reason
	}
	if reason != "" {
		reason += "; "
	}
	return reason + seen.mismatch.Error()
}

// Problems returns the recent mismatches of the endpoints that are in the pool.
func (m *Mismatches) Problems(pool *balancer.Pool, now time.Time) (all []problem.Problem) {
	members := pool.Members()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range members {
		if seen := m.found[e.Addr]; seen.isRecent(now) {
			all = append(all, m.describe(e.Addr, pool.NodeOf(e.Addr), seen.mismatch))
		}
	}
	return all
}

func (m *Mismatches) describe(addr, node string, mismatch *probe.ProxyMismatch) problem.Problem {
	const oneSide = "the PROXY protocol is enabled on only one side"
	text := oneSide + " of endpoint " + addr + " of upstream " + m.upstream + ": " + mismatch.What()
	if node != "" {
		text = node + ": " + text
	}
	p := problem.New(problem.ProxyMismatch, problem.EndpointSubject(addr, m.upstream), text).WithRemedy(mismatch.Remedy())
	return p.WithCause(cmp.Or(node, addr), oneSide+" in upstream "+m.upstream+": "+mismatch.What())
}

// recording wraps prober so that its results are recorded in m.
func (m *Mismatches) recording(prober balancer.Prober) balancer.Prober {
	return recordingProber{prober, m}
}

type recordingProber struct {
	balancer.Prober
	mismatches *Mismatches
}

func (w recordingProber) Probe(ctx context.Context, addr string) error {
	err := w.Prober.Probe(ctx, addr)
	w.mismatches.record(addr, err)
	return err
}

// record stores the result of a probe, and logs when a mismatch appears or disappears.
func (m *Mismatches) record(addr string, err error) {
	mismatch, disagrees := errors.AsType[*probe.ProxyMismatch](err)
	_, drains := errors.AsType[balancer.Draining](err)
	if !disagrees && !drains && err != nil {
		return // Other errors say nothing about the PROXY protocol.
	}
	m.mu.Lock()
	before := m.found[addr].mismatch
	delete(m.found, addr)
	if disagrees {
		m.found[addr] = sighting{mismatch, time.Now()}
	}
	m.mu.Unlock()
	switch {
	case disagrees && before == nil:
		m.log.Warn("PROXY protocol on one side only", "upstream", m.upstream, "endpoint", addr, "node", balancer.LogName(m.nodeOf(addr)), "error", mismatch)
	case before != nil && !disagrees:
		m.log.Info("endpoint and send_proxy now agree about the PROXY protocol", "upstream", m.upstream, "endpoint", addr, "node", balancer.LogName(m.nodeOf(addr)))
	}
}

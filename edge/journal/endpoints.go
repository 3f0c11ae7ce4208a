package journal

import (
	"slices"
	"sync"
	"time"
)

const (
	// rememberGoneFor is how long the totals of an endpoint are kept after it has left its pool. A node that restarts leaves it too.
	rememberGoneFor = 24 * time.Hour
	// maxGone bounds the memory for such endpoints, because every replaced pod leaves one behind.
	maxGone = 4096
)

// EndpointKey identifies an endpoint. The name is part of it because another pod may get the same address.
type EndpointKey struct {
	Upstream string `json:"upstream"`
	Address  string `json:"address"`
	Name     string `json:"name,omitempty"`
}

// EndpointSample is the state of an endpoint at one moment.
type EndpointSample struct {
	Connections int64
	InService   bool // Its state is up or unknown.
}

// EndpointTotals is what the samples of one endpoint add up to. It is zero before the first sample.
type EndpointTotals struct {
	CountedSince        time.Time `json:"counted_since,omitzero"`
	PeakConnections     int64     `json:"peak_connections"`
	PeakAt              time.Time `json:"peak_at,omitzero"`       // It is zero if no sample had a connection.
	OutOfServiceSeconds float64   `json:"out_of_service_seconds"` // This includes the time that it was not in its pool.
}

// EndpointRecord is what an upgrade passes on about an endpoint.
type EndpointRecord struct {
	EndpointKey
	EndpointTotals
	Seen time.Time `json:"seen"` // The time of the latest sample that had the endpoint.
}

// endpoints keeps the totals of all endpoints. The zero value is empty.
type endpoints struct {
	mu      sync.Mutex
	records map[EndpointKey]*EndpointRecord
	at      time.Time // The time of the latest sample.
}

// add attributes the time since the previous sample to the state in this one.
func (e *endpoints) add(now time.Time, sample map[EndpointKey]EndpointSample) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var gone []*EndpointRecord
	for key, r := range e.records {
		s, present := sample[key]
		if !s.InService {
			r.OutOfServiceSeconds += max(now.Sub(e.at).Seconds(), 0)
		}
		if !present {
			gone = append(gone, r)
		}
	}
	e.at = now
	e.forget(gone, now)
	if e.records == nil {
		e.records = make(map[EndpointKey]*EndpointRecord)
	}
	for key, s := range sample {
		r := e.records[key]
		if r == nil {
			r = &EndpointRecord{EndpointKey: key, CountedSince: now}
			e.records[key] = r
		}
		r.Seen = now
		if s.Connections > r.PeakConnections {
			r.PeakConnections, r.PeakAt = s.Connections, now
		}
	}
}

// forget removes the endpoints that have been gone for too long, and those that left first if there are too many.
func (e *endpoints) forget(gone []*EndpointRecord, now time.Time) {
	if len(gone) > maxGone {
		slices.SortFunc(gone, func(a, b *EndpointRecord) int { return b.Seen.Compare(a.Seen) })
	}
	for i, r := range gone {
		if i >= maxGone || now.Sub(r.Seen) > rememberGoneFor {
			delete(e.records, r.EndpointKey)
		}
	}
}

func (e *endpoints) totals(key EndpointKey) EndpointTotals {
	e.mu.Lock()
	defer e.mu.Unlock()
	if r := e.records[key]; r != nil {
		return r.EndpointTotals
	}
	return EndpointTotals{}
}

// SavedEndpoints is the handover state of the totals of all endpoints.
type SavedEndpoints struct {
	At      time.Time        `json:"at"` // The time of the latest sample.
	Records []EndpointRecord `json:"records"`
}

func (e *endpoints) save() SavedEndpoints {
	e.mu.Lock()
	defer e.mu.Unlock()
	saved := SavedEndpoints{At: e.at}
	for _, r := range e.records {
		saved.Records = append(saved.Records, *r)
	}
	return saved
}

func (e *endpoints) restore(saved SavedEndpoints) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.at, e.records = saved.At, make(map[EndpointKey]*EndpointRecord, len(saved.Records))
	for _, r := range saved.Records {
		e.records[r.EndpointKey] = &r
	}
}

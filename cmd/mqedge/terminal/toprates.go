package terminal

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/journal"
)

// TopReport is a snapshot of `mqedge top` for scripts. Rates are per second; those that are not known are nil.
type TopReport struct {
	Time      time.Time       `json:"time"`
	Ready     bool            `json:"ready"`
	Reason    string          `json:"reason"` // as in Status
	Listeners []ListenerRates `json:"listeners"`
	Upstreams []UpstreamRates `json:"upstreams"`
	Events    []journal.Event `json:"events"` // the oldest first
}

// ListenerRates is a listener's entry in a TopReport.
type ListenerRates struct {
	Name        string   `json:"name"`
	Active      int      `json:"active"`
	Accepted    *float64 `json:"accepted_per_second"`
	Refused     *float64 `json:"refused_per_second"`
	MessagesIn  *float64 `json:"messages_in_per_second"`
	MessagesOut *float64 `json:"messages_out_per_second"`
	BytesIn     *float64 `json:"bytes_in_per_second"`
	BytesOut    *float64 `json:"bytes_out_per_second"`
}

// UpstreamRates is an upstream's entry in a TopReport.
type UpstreamRates struct {
	Name      string          `json:"name"`
	Endpoints []EndpointRates `json:"endpoints"` // the worst first
	Hooks     []HookRates     `json:"hooks"`
}

// EndpointRates counts an endpoint's calls if it serves gRPC, and otherwise its connections.
type EndpointRates struct {
	Address  string   `json:"address"`
	Name     string   `json:"name,omitempty"`
	Node     string   `json:"node,omitempty"`
	State    string   `json:"state"`
	Reason   string   `json:"reason"`
	Active   int64    `json:"active"`
	New      *float64 `json:"new_per_second"`
	Failures uint64   `json:"failures_total"`
	Answer   float64  `json:"answer_seconds"` // The response time for CONNECT or for calls, or 0 if unknown.
}

// HookRates describes the calls of one EMQX hook.
type HookRates struct {
	Name  string   `json:"name"`
	Calls *float64 `json:"calls_per_second"`
	Mean  float64  `json:"mean_seconds"` // since the start
}

// TopRates makes two requests, an interval apart, and returns what the screen of top shows.
func TopRates(ctx context.Context, o TopOptions) (TopReport, error) {
	t, err := refreshTwice(ctx, o)
	if err != nil {
		return TopReport{}, err
	}
	return t.report(), nil
}

func (t *top) report() TopReport {
	s := t.status
	out := TopReport{Time: s.Time, Ready: s.Ready, Reason: s.Reason, Listeners: []ListenerRates{}, Upstreams: []UpstreamRates{}, Events: append([]journal.Event{}, t.events...)}
	for _, l := range s.Listeners {
		h := t.listeners[l.Name]
		out.Listeners = append(out.Listeners, ListenerRates{
			Name: l.Name, Active: l.Active, Accepted: orNull(latest(h.Accepted)), Refused: orNull(latest(h.Refused)),
			MessagesIn: orNull(latest(h.MessagesIn)), MessagesOut: orNull(latest(h.MessagesOut)),
			BytesIn: orNull(latest(h.BytesIn)), BytesOut: orNull(latest(h.BytesOut)),
		})
	}
	for _, u := range s.Upstreams {
		rates := UpstreamRates{Name: u.Name, Endpoints: []EndpointRates{}, Hooks: []HookRates{}}
		// sortNodes takes nodes, so each endpoint becomes a node of its own.
		singles := slices.Collect(slices.Chunk(admin.Node(u.Endpoints), 1))
		const reverse = false
		for _, single := range t.sortNodes(u, singles, byState, reverse) {
			e := single[0]
			seconds, _ := e.Responses()
			rates.Endpoints = append(rates.Endpoints, EndpointRates{
				Address: e.Address, Name: e.Name, Node: e.Node, State: e.TopLabel(), Reason: e.Reason,
				Active: activeCount(e), New: orNull(t.rate(endpointKey(u, e))), Failures: failures(e), Answer: seconds,
			})
		}
		if u.ExHook != nil {
			for _, h := range u.ExHook.Hooks {
				rates.Hooks = append(rates.Hooks, HookRates{Name: h.Name, Calls: orNull(t.rate(hookKey(u, h))), Mean: meanTime(h)})
			}
		}
		out.Upstreams = append(out.Upstreams, rates)
	}
	return out
}

// orNull returns nil for NaN, which JSON does not have.
func orNull(v float64) *float64 {
	if math.IsNaN(v) {
		return nil
	}
	return &v
}

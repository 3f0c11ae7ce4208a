package device

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/relay"
)

// The kinds of events. The values are part of the API.
const (
	Ended   = "ended"
	Moved   = "moved"
	Refused = "refused"
)

// Report is the recent history of one client id on one edge (mqedge instance), or merged from several.
type Report struct {
	Since     time.Time `json:"since"`               // No connection that ended after this time is missing.
	Events    []Event   `json:"events"`              // The latest is first.
	Diagnosis string    `json:"diagnosis,omitempty"` // What the events suggest together.
}

// Event is the end of a connection, a live move away from a node, or the refusals for one reason.
type Event struct {
	Kind    string     `json:"kind"` // ended, moved or refused
	Time    time.Time  `json:"time"`
	Address netip.Addr `json:"address"`
	Labels
	Attempts       uint64  `json:"attempts,omitempty"`        // Only refusals have it.
	Lasted         float64 `json:"lasted_seconds"`            // It is 0 for refusals.
	Silence        float64 `json:"silence_seconds"`           // How long the client had sent nothing when the connection ended.
	KeepAlive      uint16  `json:"keepalive"`                 // in seconds
	EndedBy        string  `json:"ended_by,omitempty"`        // client, broker or mqedge
	DisconnectBy   string  `json:"disconnect_by,omitempty"`   // client or broker, if one sent DISCONNECT
	DisconnectCode *int    `json:"disconnect_code,omitempty"` // The reason code in that packet.
	Explanation    string  `json:"explanation,omitempty"`
	Remedy         string  `json:"remedy,omitempty"`

	Edge string `json:"edge,omitempty"` // Only a search on all edges sets it.
}

// Report returns the history of a client id, merged with its refusals. refusals must have the latest first. began is when h was created.
func (h *History) Report(clientID string, refusals []refused.Entry, began time.Time) Report {
	ends, since := h.find(clientID)
	if since.Before(began) {
		since = began
	}
	r := Report{Since: since, Events: refusalEvents(refusals)}
	var losses []Loss
	for _, e := range ends {
		r.Events = append(r.Events, e.event())
		// Skip the ends that mqedge caused (By is Nobody), unless it only reacted to a missed keepalive.
		if mayBeLost := e.By != mqtt.Nobody || e.Reason == reason.KeepAlive; mayBeLost {
			losses = append(losses, e.Loss())
		}
	}
	if loss, found := RepeatedLoss(losses); found {
		r.Diagnosis = loss.Explain()
	}
	slices.SortStableFunc(r.Events, func(a, b Event) int { return b.Time.Compare(a.Time) })
	return r
}

func (e *End) event() Event {
	event := Event{
		Kind: Moved, Time: e.Time, Address: e.Address, Labels: e.Labels,
		Lasted: e.Lasted.Seconds(), Silence: e.Silence.Seconds(), KeepAlive: e.KeepAlive,
	}
	if !e.Moved {
		event.Kind, event.EndedBy = Ended, cmp.Or(e.By.String(), "mqedge") // Nobody prints as "".
	}
	if d := e.Disconnect; d.Sender != mqtt.Nobody {
		event.DisconnectBy, event.DisconnectCode = d.Sender.String(), new(int(d.Code))
	}
	event.Explanation, event.Remedy = e.explain()
	return event
}

// refusalEvents converts the latest maxPerID refusals to events. It skips accepted connections that ended early, because the History has
// them too. It never returns nil.
func refusalEvents(refusals []refused.Entry) []Event {
	events := []Event{}
	for _, e := range refusals {
		if closedByClientOrBroker := ClosedFirst(relay.Reason(e.Reason)) != mqtt.Nobody; closedByClientOrBroker {
			continue
		}
		events = append(events, Event{
			Kind: Refused, Time: e.Time, Address: e.Address, Attempts: e.Count, Explanation: e.Error, Remedy: e.Remedy,
			Listener: e.Listener, Upstream: e.Upstream, Endpoint: e.Endpoint, Node: cmp.Or(e.Node, e.EndpointName), Reason: e.Reason,
		})
	}
	return events[:min(len(events), maxPerID)]
}

package admin

import (
	"cmp"
	"slices"
	"strings"
)

// State is the one word that every view shows for an endpoint. The values are part of the API and of the metrics.
// docs/reference/reasons.md explains them to users.
type State string

const (
	Down     State = "down"     // It should serve, but does not work.
	Withheld State = "withheld" // It gets no new clients although it is not known to fail, because mqedge doubts its node or container.
	Absent   State = "absent"   // It has left its upstream on purpose, and is listed until its connections or its pod are gone.
	Draining State = "draining" // It gets no new clients on purpose, whether or not it works.
	Unknown  State = "unknown"  // It gets clients, but nothing shows yet whether it works.
	Up       State = "up"       // It works, and gets clients.
)

const neverWorked = "it has not worked yet"

// States returns all states, the worst first.
func States() []State { return []State{Down, Withheld, Absent, Draining, Unknown, Up} }

// Rank returns the position in [States]. A state of a later version comes first.
func (s State) Rank() int { return slices.Index(States(), s) }

// InService reports whether an endpoint gets its share of the new clients.
func (s State) InService() bool { return s == Up || s == Unknown }

// MetricLabel returns the state in the terms of the released metric mqedge_upstream_endpoints, which has up, draining and down.
func (s State) MetricLabel() string {
	switch s {
	case Unknown:
		return string(Up)
	case Withheld:
		return string(Draining)
	}
	return string(s)
}

// TopLabel returns the state in the released terms of `mqedge top --json`.
func (e *Endpoint) TopLabel() string {
	switch {
	case e.Absent != "":
		return string(Absent)
	case e.State == Down && e.Ejected:
		return "ejected"
	}
	return e.State.MetricLabel()
}

// Decide sets the state of an endpoint and completes its reason, from what the pool, the discovery and the connection to a hook server
// know. The released fields then follow from the result. Views read that result, and have no rules of their own.
func (e *Endpoint) Decide() {
	e.classify()
	e.explain()
	e.Draining = e.IsDrained() || e.State == Withheld
	e.Up = e.Health != Down && e.Absent == ""
}

// IsDrained reports whether the endpoint gets no new clients on purpose. Older edges do not send Drained.
func (e *Endpoint) IsDrained() bool { return e.Drained || (e.Draining && !e.Excluded) }

// classify sets State and Health. It also accepts the fewer facts that an older edge sends.
func (e *Endpoint) classify() {
	e.Health = e.health()
	switch {
	case e.Absent != "" && !e.Failing:
		e.State = Absent
	case e.IsDrained():
		e.State = Draining
	case e.Health != Down && e.Excluded:
		e.State = Withheld
	default:
		e.State = e.Health
	}
}

// health returns whether the endpoint works: [Up], [Down] or [Unknown].
func (e *Endpoint) health() State {
	// Only clients show that an endpoint without a check has stopped, and a drained one gets none.
	unobserved := e.Contact.Unchecked && e.IsDrained() && e.Connections == 0
	switch {
	case e.Absent != "" && !e.Failing:
		return Unknown
	case e.Absent != "" || !e.Up || e.hookServerFails():
		return Down
	case e.Provider != nil:
		return Up
	case e.Contact.ConnectError != "":
		return Down
	case e.Contact.NeverReached || unobserved:
		return Unknown
	}
	return Up
}

// hookServerFails reports whether the endpoint is a gRPC server that gets no calls, because there is no connection to it, or because no
// node's OnProviderLoaded has succeeded on it.
func (e *Endpoint) hookServerFails() bool {
	p := e.Provider
	if p == nil {
		return false
	}
	servesNoNode := !p.Loaded && len(p.Nodes) == 0
	return !p.Connected || servesNoNode
}

// explain completes Reason, Cause and DownSince with what the pool's own health does not cover.
func (e *Endpoint) explain() {
	cause, since := e.Contact.ConnectError, e.Contact.FailingSince
	switch p := e.Provider; {
	case e.Absent != "":
		cause = e.Absent
		if !strings.HasPrefix(e.Reason, cause) {
			e.Reason = strings.TrimSuffix(cause+"; "+e.Reason, "; ")
		}
	case p != nil:
		cause, since = cmp.Or(p.ConnectError, p.Reason), p.Since
		e.addReason(cause, p.Reason)
	case e.Up && cause != "":
		e.addReason(cause, cause)
		e.addReason(e.Contact.ProbeError, "the last probe failed: "+e.Contact.ProbeError)
		if e.Contact.NeverReached { // This explains why it is down after fewer failures than would eject it.
			e.addReason(neverWorked, neverWorked)
		}
	}
	if e.Health != Down {
		return
	}
	e.Cause = cmp.Or(e.Cause, cause)
	if e.DownSince.IsZero() {
		e.DownSince = since
	}
}

// addReason appends a text, unless the reason names its cause already.
func (e *Endpoint) addReason(cause, text string) {
	if !strings.Contains(e.Reason, cause) {
		e.Reason = strings.TrimPrefix(e.Reason+"; "+text, "; ")
	}
}

// classifyOlder gives a state to the endpoints of an edge that is too old to send one.
func (s *Status) classifyOlder() {
	for _, u := range s.Upstreams {
		for i := range u.Endpoints {
			if e := &u.Endpoints[i]; e.State == "" {
				e.classify()
			}
		}
	}
}

package problems

import (
	"fmt"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/logins"
	"github.com/mqedge/mqedge/proxy/refused"
)

// checkLogins reports the listeners, upstreams and endpoints at which most logins fail.
func (f *finder) checkLogins() {
	for _, h := range f.judge.Update(f.Logins, f.connectionCounts(), f.now) {
		subject, name := f.namesOf(h.Subject)
		kind := kindOf(h)
		f.add(kind, subject, "most logins at %s fail, and %s: %s; the most common reason is %s: %s",
			name, describeFleet(h), describeFailing(h), h.Cause.Reason, h.Cause.What)
		if prefersRemedyOfCause(kind, h.Cause) {
			f.setRemedy(h.Cause.Remedy)
		}
	}
}

// prefersRemedyOfCause reports whether the remedy for the most common failure is better than the usual one of the kind. It is not for a
// single endpoint, which should be drained first, and not if it points to the status, which the operator is reading already.
func prefersRemedyOfCause(kind problem.Kind, cause logins.Failure) bool {
	return kind != problem.EndpointLoginsFailing && !refused.PointsToStatus(cause.Remedy)
}

// connectionCounts returns the number of connections of each listener, upstream and endpoint in service.
func (f *finder) connectionCounts() map[logins.Subject]int {
	all := make(map[logins.Subject]int)
	for _, l := range f.Listeners {
		all[logins.Subject{Listener: l.Name}] = served(&l)
	}
	for _, u := range f.Upstreams {
		for _, e := range u.Endpoints {
			all[logins.Subject{Upstream: u.Name}] += int(e.Connections)
			if e.State.InService() {
				all[logins.Subject{Upstream: u.Name, Endpoint: e.Address}] = int(e.Connections)
			}
		}
	}
	return all
}

// namesOf returns the subject of a problem, and its name in the message.
func (f *finder) namesOf(s logins.Subject) (subject, name string) {
	switch {
	case s.Listener != "":
		return problem.ListenerSubject(s.Listener), "listener " + s.Listener
	case s.Endpoint == "":
		return problem.UpstreamSubject(s.Upstream), "upstream " + s.Upstream
	}
	u := &admin.Upstream{Name: s.Upstream}
	e, _ := f.Endpoint(s.Upstream, s.Endpoint)
	return subjectOf(u, &e), nameOf(u, &e)
}

// kindOf returns a critical kind for a lockout, in which most logins fail and the usual clients are missing, and otherwise a warning.
func kindOf(h logins.History) problem.Kind {
	switch {
	case h.Level != logins.LockedOut:
		return problem.LoginsRefused
	case h.Endpoint != "":
		return problem.EndpointLoginsFailing
	}
	return problem.LoginsFailing
}

// describeFailing says how many clients fail, and from how many addresses, because one device with random ids counts as many clients.
func describeFailing(h logins.History) string {
	text := numtext.Count(h.Clients, "client") + " cannot log in"
	if h.Addresses == 0 {
		return text
	}
	return text + " from " + numtext.Count(h.Addresses, "address")
}

// describeFleet says how many clients a subject serves, and how many it had if it has lost some in a lockout.
func describeFleet(h logins.History) string {
	hasLostClients := h.Level == logins.LockedOut && h.Connected < h.Peak()
	switch {
	case h.Peak() == 0:
		return "it has no connected clients"
	case hasLostClients:
		return fmt.Sprintf("it serves %s of recently %s", numtext.Grouped(h.Connected), numtext.Count(h.Peak(), "client"))
	}
	return "it serves " + numtext.Count(h.Connected, "client")
}

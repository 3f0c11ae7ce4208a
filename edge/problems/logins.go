package problems

import (
	"fmt"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/logins"
	"github.com/mqedge/mqedge/proxy/refused"
)

// logins reports the listeners, upstreams and endpoints at which most logins fail.
func (f *finder) logins() {
	for _, h := range f.judge.Update(f.Logins, f.connected(), f.now) {
		subject, name := f.namesOf(h.Subject)
		kind := kindOf(h)
		f.add(kind, subject, "most logins at %s fail, and %s: %s cannot log in; the most common reason is %s: %s",
			name, describeFleet(h), numtext.Count(h.Clients, "client"), h.Cause.Reason, h.Cause.What)
		readingIt := refused.PointsToStatus(h.Cause.Remedy)
		if kind != problem.EndpointLoginsFailing && !readingIt {
			f.advise(h.Cause.Remedy)
		}
	}
}

// connected returns the connections of everything that should serve clients.
func (f *finder) connected() map[logins.Subject]int {
	all := make(map[logins.Subject]int)
	for _, l := range f.Listeners {
		all[logins.Subject{Listener: l.Name}] = served(&l)
	}
	for _, u := range f.Upstreams {
		for _, e := range u.Endpoints {
			all[logins.Subject{Upstream: u.Name}] += int(e.Connections)
			if e.State() == "up" {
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
		return problem.ListenerSubject(s.Listener), problem.ListenerSubject(s.Listener)
	case s.Endpoint == "":
		return problem.UpstreamSubject(s.Upstream), problem.UpstreamSubject(s.Upstream)
	}
	u := &admin.Upstream{Name: s.Upstream}
	e, _ := f.Endpoint(s.Upstream, s.Endpoint)
	return subjectOf(u, &e), nameOf(u, &e)
}

func kindOf(h logins.History) problem.Kind {
	switch {
	case h.Level != logins.LockedOut:
		return problem.LoginsRefused
	case h.Endpoint != "":
		return problem.EndpointLoginsFailing
	}
	return problem.LoginsFailing
}

func describeFleet(h logins.History) string {
	switch {
	case h.Peak() == 0:
		return "it has no connected clients"
	case h.Level == logins.LockedOut && h.Connected < h.Peak():
		return fmt.Sprintf("it serves %s of recently %s", numtext.Grouped(h.Connected), numtext.Count(h.Peak(), "client"))
	}
	return "it serves " + numtext.Count(h.Connected, "client")
}

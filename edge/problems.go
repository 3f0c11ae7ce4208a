package edge

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/problems"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/logins"
)

// maxProblemLines limits how many lines of one problem are shown. A list file can have a mistake in every line.
const maxProblemLines = 5

// fallible is a component that continues after a failure, for example with the previous content of a file. The list of problems asks
// every component that has this method.
type fallible interface {
	// Problem returns nil, a [problem.Problem], or several joined. It must be safe for concurrent use.
	Problem() error
}

// facts returns what the list of problems is computed from.
func (e *Edge) facts(now time.Time) problems.Facts {
	s, g := e.status(), e.current.Load()
	f := problems.Facts{
		Status:   admin.StatusOf(s),
		Reported: slices.Concat(s.componentProblems(), s.expiries(now), g.addressesInUse()),
		Stopping: e.life.draining.Load(), Stalls: e.stalls.Load(), Panics: e.guard.History(), LostLogLines: e.journal.Lost(),
		Logins: make(map[string]logins.Report), Ports: e.current.ports(), EMQXNodes: e.hookGate.Nodes(), HooksInUse: e.hookGate.Reported(),
		WithoutHooks: e.hookGate.Withheld(), FailedChallenges: e.challenger.Failures(),
	}
	f.OtherCalls, f.StalledCalls = g.nonHookAndStalledCalls()
	if r := f.FailedReload; r != nil {
		f.FailedReload = &admin.FailedReload{At: r.At, Problems: numtext.FirstOf(r.Problems, maxProblemLines)}
	}
	_, f.Shortage = e.limits.Accepting()
	for name, l := range g.listeners {
		f.Logins[name] = l.proxy.Logins().Report(now)
	}
	for _, up := range g.upstreams {
		f.Reported = append(f.Reported, up.proxyMismatches.Problems(up.pool, now)...)
		f.Reported = append(f.Reported, up.gossip.Problems()...)
	}
	return f
}

func (s *status) Problems() []admin.Problem { return s.problems.Current() }

// Failures returns what the response to a reload warns of: the failures of components, and expired CRLs. Unlike [status.Problems], it does
// not wait until a failure has lasted.
func (s *status) Failures() []string {
	all := s.expiredCRLs()
	for _, p := range s.componentProblems() {
		all = append(all, p.Error())
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// componentProblems returns the problems that components report.
func (s *status) componentProblems() (all []problem.Problem) {
	g := s.current.Load()
	for _, c := range append([]fallible{s.journal}, g.problemReporters...) {
		for _, p := range problem.In(c.Problem()) {
			p.Message = strings.Join(numtext.FirstOf(strings.Split(p.Message, "\n"), maxProblemLines), "; ")
			all = append(all, p)
		}
	}
	return append(all, s.staleNames(g)...)
}

// staleNames describes the host names of endpoints that can no longer be resolved.
func (s *status) staleNames(g *generation) (all []problem.Problem) {
	for _, up := range g.upstreams {
		for _, m := range up.pool.Members() {
			host, _, _ := net.SplitHostPort(m.Addr)
			if err := s.names.Stale(host); err != nil {
				text := fmt.Sprintf("the name %s cannot be resolved, so its last known addresses stay in use: %v", host, err)
				all = append(all, problem.New(problem.DiscoveryFailing, "endpoint "+host, text))
			}
		}
	}
	return all
}

// addressesInUse describes the addresses of listeners that another process still has.
func (g *generation) addressesInUse() (all []problem.Problem) {
	for _, a := range g.awaited {
		if a.Role == sockets.Listener {
			all = append(all, problem.New(problem.AddressInUse, "listener address "+a.Addr, fmt.Sprintf("another process is using %s (%s)", a.Addr, a.Key)))
		}
	}
	return all
}

// expiries describes the certificates, CAs and CRLs that have expired or soon will. Listeners that share a file share its problem.
func (s *status) expiries(now time.Time) (all []problem.Problem) {
	kinds := map[certs.Urgency]problem.Kind{certs.Soon: problem.CertificateExpiring, certs.Urgent: problem.CertificateUrgent}
	listeners, upstreams := s.current.certificates()
	for _, store := range slices.Concat(listeners, upstreams) {
		for _, e := range store.Expiries {
			urgency, message, remedy := e.Check(now)
			if urgency == certs.Urgent && !s.current.Load().needs(e) {
				urgency = certs.Soon
			}
			if urgency != certs.Fine {
				all = append(all, problem.New(kinds[urgency], strings.TrimSpace("certificate "+e.File+" "+e.Subject), message).WithRemedy(remedy))
			}
		}
	}
	return all
}

// needs reports whether clients are known to depend on something that expires.
func (g *generation) needs(e certs.Expiry) bool {
	if e.Essential() {
		return true
	}
	for _, l := range g.listeners {
		if l.proxy.HasClientsOf(e) {
			return true
		}
	}
	return false
}

func (s *status) expiredCRLs() (problems []string) {
	listeners, _ := s.current.certificates()
	for _, l := range listeners {
		for _, crl := range l.CRLs {
			if crl.Expired {
				problems = append(problems, fmt.Sprintf("listeners.%s.tls.client_crl_file: the revocation list of %s expired on %s and stays in use; replace it with a current one",
					l.Name, crl.Issuer, crl.NextUpdate.UTC().Format(time.DateOnly)))
			}
		}
	}
	return problems
}

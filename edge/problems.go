package edge

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// maxProblemLines limits how many lines of one problem the status shows. A list file can have a mistake in every line.
const maxProblemLines = 5

// fallible is a component that continues after a failure, for example with the previous content of a file. The status shows the problem of
// every component that has this method.
type fallible interface {
	// Problem returns what fails and its effect, or nil. It must be safe for concurrent use.
	Problem() error
}

// Problems returns the failures that last, and that no listener, endpoint or certificate in the status shows.
func (s source) Problems() []string {
	g := s.e.current.Load()
	var all []string
	for _, c := range append([]fallible{s.e.journal}, g.fallible...) {
		if err := c.Problem(); err != nil {
			all = append(all, oneLine(err))
		}
	}
	all = slices.Concat(all, s.e.staleNames(g), s.e.expiredCRLs())
	slices.Sort(all)
	return slices.Compact(all)
}

func oneLine(err error) string {
	return strings.Join(firstOf(strings.Split(err.Error(), "\n"), maxProblemLines), "; ")
}

// firstOf returns the first n texts, followed by the number of the others if there are any.
func firstOf(texts []string, n int) []string {
	if len(texts) <= n {
		return texts
	}
	return append(texts[:n:n], fmt.Sprintf("and %d more", len(texts)-n))
}

// staleNames describes the host names of endpoints that can no longer be resolved.
func (e *Edge) staleNames(g *generation) (problems []string) {
	for _, up := range g.upstreams {
		for _, endpoint := range up.pool.Status().Endpoints {
			host, _, _ := net.SplitHostPort(endpoint.Address)
			if err := e.names.Stale(host); err != nil {
				problems = append(problems, fmt.Sprintf("the name %s cannot be resolved, so its last known addresses stay in use: %v", host, err))
			}
		}
	}
	return problems
}

func (e *Edge) expiredCRLs() (problems []string) {
	listeners, _ := e.certificates()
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

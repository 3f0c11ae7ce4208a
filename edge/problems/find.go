package problems

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/logins"
	"github.com/mqedge/mqedge/proxy/ports"
)

// Facts are the state of an edge at one moment.
type Facts struct {
	admin.Status // Without the version, the host and the problems.

	// Reported are the problems that components know by themselves, such as a file that cannot be written.
	Reported []problem.Problem

	Stopping         bool
	Shortage         string                          // Why the process accepts no connections for lack of memory or files, or "".
	Logins           map[string]logins.Report        // By listener.
	EMQXNodes        map[[2]string][]string          // The EMQX node names in hook calls, by upstream and address of the nodes' endpoints.
	WithoutHooks     map[string][]hookgate.Withheld  // By upstream, including what gossip reports.
	FailedChallenges map[[2]string]challenge.Failure // By upstream and address.
	HooksInUse       map[string]bool                 // By upstream, including what gossip reports.
	OtherCalls       map[string]exhook.OtherCalls    // By upstream.
	StalledCalls     map[string]bool                 // By upstream; see [exhook.Status].Stalled.
	Ports            map[string]*ports.Set           // By upstream.
	Stalls           uint64                          // How often the event loops have stalled, in total.
	Panics           panics.History
	LostLogLines     uint64 // How many lines the program's log has lost, in total.
}

// finder collects the problems of one moment.
type finder struct {
	Facts
	trends *trends
	judge  *logins.Judge
	now    time.Time
	found  []problem.Problem
}

// find applies all rules.
func find(facts Facts, t *trends, j *logins.Judge, now time.Time) []problem.Problem {
	t.advance(now)
	f := &finder{Facts: facts, trends: t, judge: j, now: now, found: slices.Clone(facts.Reported)}
	f.checkProcess()
	f.checkDiscovery()
	f.checkIdleAgent()
	f.checkCertificates()
	f.advisePostponed()
	f.checkClients()
	f.checkLogins()
	f.checkUpstreams()
	f.ignoreDrained()
	f.fillNodeNames()
	f.checkReadiness()
	return f.found
}

// fillNodeNames sets Node in the problems of endpoints and nodes, so that their events can begin with that name.
func (f *finder) fillNodeNames() {
	if len(f.found) == 0 {
		return
	}
	nodes := make(map[string]string) // By subject.
	for _, u := range f.Upstreams {
		for _, e := range u.Endpoints {
			nodes[subjectOf(&u, &e)], nodes[problem.NodeSubject(e.Node, u.Name)] = e.Node, e.Node
		}
	}
	for i := range f.found {
		f.found[i].Node = nodes[f.found[i].Subject]
	}
}

// checkReadiness reports an edge that is not ready, unless a more specific problem explains that. It must be the last rule.
func (f *finder) checkReadiness() {
	if f.Ready || f.Stopping {
		return
	}
	isCritical := func(p problem.Problem) bool { return p.Severity == problem.Critical }
	if !slices.ContainsFunc(f.found, isCritical) {
		f.add(problem.NotReady, "edge", "the edge is not ready: %s", f.Reason)
	}
}

func (f *finder) add(kind problem.Kind, subject, format string, args ...any) {
	f.found = append(f.found, problem.New(kind, subject, fmt.Sprintf(format, args...)))
}

// setRemedy replaces the remedy of the problem that was added last, unless remedy is empty.
func (f *finder) setRemedy(remedy string) {
	last := &f.found[len(f.found)-1]
	*last = last.WithRemedy(remedy)
}

// groupByCause labels the problem that was added last, so that views can merge problems with the same cause into "name1, name2: cause".
func (f *finder) groupByCause(name, cause string) {
	last := &f.found[len(f.found)-1]
	*last = last.WithCause(name, cause)
}

// nearPercent is the part of a limit from which an operator should plan for more.
const nearPercent = 80

// isNearLimit reports whether at least nearPercent of a limit are in use. A limit of 0 means none.
func isNearLimit(used, limit int64) bool { return limit > 0 && 100*used >= nearPercent*limit }

// checkLimit reports something whose use is near its limit.
func (f *finder) checkLimit(subject, what string, used, limit int64) {
	if isNearLimit(used, limit) {
		f.add(problem.NearLimit, subject, "%s: %d %% of the limit are in use", what, 100*used/limit)
	}
}

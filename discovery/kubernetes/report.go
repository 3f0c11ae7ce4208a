package kubernetes

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
)

// Run implements [discovery.Source]. It also logs how the pods change.
func (s *Source) Run(ctx context.Context, previous discovery.Report, report func(discovery.Report)) {
	before := PodsIn(previous)
	s.watch(ctx, func(pods []Pod) {
		// The initial pods are not logged. before is also nil if the Service has lost all its pods, but that loss has set LastChange.
		if isFirstAnswer := before == nil && s.o.LastChange().IsZero(); !isFirstAnswer {
			s.logChanges(before, pods)
		}
		before = pods
		report(ReportOf(pods))
		s.o.Reported()
	})
}

// ReportOf returns the report of some pods. A terminating pod is withdrawn, but stays ready for as long as it serves.
func ReportOf(pods []Pod) discovery.Report {
	r := discovery.Report{Statuses: make(map[string]discovery.Status)}
	for _, p := range pods {
		e := balancer.Endpoint{Addr: p.Address, Name: p.Name, Node: p.Node(), Source: "kubernetes", Terminating: p.Terminating}
		if p.Serving {
			r.Ready = append(r.Ready, e)
		} else {
			r.Unready = append(r.Unready, e)
		}
		r.Statuses[p.Address] = p.status()
	}
	return r
}

// PodsIn is the inverse of [ReportOf]. The pods are ordered by name.
func PodsIn(r discovery.Report) (pods []Pod) {
	for i, e := range slices.Concat(r.Ready, r.Unready) {
		_, namespace, _ := strings.Cut(e.Node, e.Name+".")
		pods = append(pods, Pod{
			Address: e.Addr, Name: e.Name, Namespace: namespace, UID: r.Statuses[e.Addr].UID,
			Serving: i < len(r.Ready), Terminating: e.Terminating,
		})
	}
	slices.SortFunc(pods, func(a, b Pod) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Address, b.Address))
	})
	return pods
}

// status returns the pod's status. Absence and Failing are ignored while the pod is in the pool, so they can be set even for a healthy pod.
func (p Pod) status() discovery.Status {
	if p.Terminating {
		return discovery.Status{Presence: discovery.Withdrawn, UID: p.UID, Absence: "pod is terminating"}
	}
	return discovery.Status{Presence: discovery.Announced, UID: p.UID, Absence: "pod is not serving", Failing: true}
}

// logChanges logs how the next pods differ from the previous ones.
func (s *Source) logChanges(previous, next []Pod) {
	event := func(message string, p Pod) {
		s.podLog.Info(message, "endpoint", p.Address, "name", balancer.LogName(p.Name), "node", balancer.LogName(p.Node()),
			"connections", s.o.Pool.Connections(p.Address))
	}
	for _, was := range previous {
		if !slices.ContainsFunc(next, was.isSame) {
			event("pod is gone", was)
		}
	}
	for _, p := range next {
		var was Pod
		if i := slices.IndexFunc(previous, p.isSame); i >= 0 {
			was = previous[i]
		}
		switch {
		case p.Terminating && !was.Terminating:
			event("pod is terminating and is drained", p)
		case p.Terminating, p.Serving == was.Serving:
		case p.Serving:
			event("pod is serving", p)
		default:
			event("pod is not serving; it gets no new clients", p)
		}
	}
}

func (p Pod) isSame(other Pod) bool { return p.Address == other.Address && p.UID == other.UID }

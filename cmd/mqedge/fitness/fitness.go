// Package fitness has the safety rules of `mqedge rolling-restart`, `mqedge drain --unless-last` and `mqedge enable --wait`. The rules
// decide whether an EMQX node may be drained, whether it has restarted, and whether it may be enabled again. The package does no I/O. The
// commands fetch a report from all edges, and pass that report to the rules.
//
// An endpoint is fit if its edge reports no fault for it, such as a failed health check. Where the delivery check is on, the endpoint's
// node must also pass that check, which shows that the node is in its cluster. The target is the node, host or endpoint that a command
// names.
//
// Each rule returns its objections as [Findings], which are sentences for the operator, such as "node2 is drained". Without findings, all
// is well. The rules skip an edge that has not reported, so call [Unreported] first. Otherwise a silent edge would look like an edge
// without objections.
//
// [Cluster] has the rules that apply before a node is drained, and [Restart] waits for a node to restart. [Unfit] and
// [AcceptsWrongPassword] decide whether a node may be enabled.
package fitness

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/shellword"
	"github.com/mqedge/mqedge/internal/slicesx"
)

type (
	endpoint = maintenance.EndpointFitness
	edge     = maintenance.EdgeFitness
)

// Unreported names the edges that have not reported. Lasting is true if waiting would not help.
func Unreported(f maintenance.Fitness) (found Findings, lasting bool) {
	for _, e := range f.Edges {
		name := "edge " + e.Edge
		if e.Edge == "" {
			name = "this edge"
		}
		switch {
		case e.State == maintenance.Complete:
		case e.State == maintenance.TooOld:
			found, lasting = append(found, name+" is too old to report its checks, so upgrade it first"), true
		case e.State == maintenance.Independent:
			found, lasting = append(found, name+" does not share drains with this one, so add drains to gossip.share on both"), true
		case e.State == maintenance.Upgrading:
			found = append(found, name+" is being upgraded")
		case e.Edge == maintenance.UnknownEdges:
			found = append(found, "the members in gossip.join are unreachable, and may be edges (if they are gone for good, remove them)")
		case e.State == maintenance.Unreachable:
			found = append(found, name+" is unreachable (if it is gone for good, run `mqedge forget "+shellword.Quote(e.Edge)+"`)")
		default:
			found = append(found, name+" does not respond")
		}
	}
	return found, lasting
}

// Unfit says why the target is not fit. It does not matter whether the target is drained.
func Unfit(f maintenance.Fitness) Findings {
	if len(Targeted(f.Edges[0])) == 0 {
		return Findings{"no upstream of this edge has its endpoints"}
	}
	return onEachEdge(f, func(e edge) (found []string) {
		for _, one := range Targeted(e) {
			switch fault := faultOf(one); {
			case hasMoved(one, e):
			case fault != "":
				found = append(found, fault)
			case one.Delivery != nil && one.Delivery.Unconfirmed:
				found = append(found, NameOf(one)+" may be outside its cluster, because no other node passes the delivery check")
			}
		}
		return found
	})
}

// NotServing says why a target that has been enabled does not get clients from all edges.
func NotServing(f maintenance.Fitness) Findings { return slices.Concat(Drained(f), Unfit(f)) }

// Drained says where the target is drained.
func Drained(f maintenance.Fitness) Findings {
	return aboutTarget(f, "is drained", func(e endpoint) bool { return e.Drained })
}

// Undrained says where the target is not drained.
func Undrained(f maintenance.Fitness) Findings {
	return aboutTarget(f, "is no longer drained", func(e endpoint) bool { return !e.Drained })
}

// Unchecked names the parts of the target that count as fit only because nothing checks them.
func Unchecked(f maintenance.Fitness) Findings {
	isUnchecked := func(e endpoint) bool { return e.Unobserved && !e.Probed }
	return aboutTarget(f, "has an endpoint without an active health check or the delivery check", isUnchecked)
}

// Unproven names the parts of the target that only an active check watches, and that have not passed a probe within some time. Such a
// check needs several probes to notice that a server has stopped.
func Unproven(f maintenance.Fitness, within time.Duration) Findings {
	return aboutTarget(f, "has not passed a new health check yet", func(e endpoint) bool {
		passedLately := e.PassedAgo > 0 && e.PassedAgo < within.Seconds()
		return e.Unobserved && e.Probed && !passedLately
	})
}

// Emptied names the upstreams that a drain of the target would leave without a fit endpoint.
func Emptied(f maintenance.Fitness) Findings {
	return emptied(f, "fit", func(one endpoint, e edge) bool { return obstacleOf(one, e) == "" })
}

// IsPending reports whether a delivery check has no result yet for some node, as in the first seconds of an edge.
func IsPending(f maintenance.Fitness) bool {
	isWaiting := func(e endpoint) bool { return !e.Gone && hasVerdict(e, delivery.Waiting) }
	return slices.ContainsFunc(f.Edges, func(e edge) bool { return slices.ContainsFunc(e.Endpoints, isWaiting) })
}

// Targeted returns the endpoints of the target on one edge.
func Targeted(e maintenance.EdgeFitness) []maintenance.EndpointFitness {
	return slicesx.Filter(e.Endpoints, func(e endpoint) bool { return e.Targeted })
}

// NameOf returns the name of an endpoint's node. An endpoint without one is its own node, and is named by its address.
func NameOf(e maintenance.EndpointFitness) string { return nameOf(e.Endpoint) }

func nameOf(e maintenance.Endpoint) string { return cmp.Or(e.Node, e.Endpoint) }

// faultOf says why an endpoint is not fit, or returns "".
func faultOf(e endpoint) string {
	switch d := e.Delivery; {
	case e.Gone:
		return NameOf(e) + " is gone from upstream " + e.Upstream
	case d == nil, d.Verdict == delivery.Passes:
	case d.Verdict == delivery.Waiting:
		return NameOf(e) + " has not passed the delivery check yet"
	case d.Verdict == delivery.Outside:
		return NameOf(e) + " is outside its cluster: " + d.Reason
	case d.Verdict == delivery.Down:
		return NameOf(e) + " is down: " + d.Reason
	default:
		return NameOf(e) + " fails the delivery check: " + d.Reason
	}
	if e.Fault == "" {
		return ""
	}
	return NameOf(e) + " is not fit in upstream " + e.Upstream + ": " + e.Fault
}

// obstacleOf says why an endpoint cannot take the clients of the target, or returns "". Its verdict need not be confirmed by another node,
// because the target may be the only other one, and may be drained precisely because it fails.
func obstacleOf(one endpoint, e edge) string {
	if one.Drained {
		return NameOf(one) + " is drained"
	}
	if isSplitFromDrainedTarget(one, e) {
		one.Delivery = nil
	}
	return faultOf(one)
}

// isSplitFromDrainedTarget reports whether an endpoint fails the delivery check only together with a target that is drained. The check
// blames both of two nodes, which would make it impossible to resume with the one that has returned alone.
func isSplitFromDrainedTarget(one endpoint, e edge) bool {
	counterparts := slicesx.Filter(e.Endpoints, func(other endpoint) bool {
		return hasVerdict(other, delivery.Split) && NameOf(other) != NameOf(one)
	})
	inService := func(other endpoint) bool { return !other.Targeted || !other.Drained }
	return hasVerdict(one, delivery.Split) && len(counterparts) > 0 && !slices.ContainsFunc(counterparts, inService)
}

// hasMoved reports whether a gone endpoint is only a former address of a node that its upstream still has.
func hasMoved(gone endpoint, e edge) bool {
	return gone.Gone && slices.ContainsFunc(e.Endpoints, func(other endpoint) bool {
		return !other.Gone && other.Upstream == gone.Upstream && NameOf(other) == NameOf(gone)
	})
}

func hasVerdict(e endpoint, v delivery.Verdict) bool {
	return e.Delivery != nil && e.Delivery.Verdict == v
}

// emptied names the upstreams of the target in which no other endpoint is usable. The adjective describes a usable one.
func emptied(f maintenance.Fitness, adjective string, usable func(endpoint, edge) bool) Findings {
	return onEachEdge(f, func(e edge) (found []string) {
		for _, leaving := range Targeted(e) {
			remains := func(other endpoint) bool {
				return other.Upstream == leaving.Upstream && !other.Targeted && usable(other, e)
			}
			if !slices.ContainsFunc(e.Endpoints, remains) {
				found = append(found, "no "+adjective+" endpoint would be left in upstream "+leaving.Upstream)
			}
		}
		return found
	})
}

// aboutTarget states a predicate about each node of the target that has a matching endpoint.
func aboutTarget(f maintenance.Fitness, predicate string, matches func(endpoint) bool) Findings {
	return onEachEdge(f, func(e edge) (found []string) {
		for _, one := range Targeted(e) {
			if matches(one) && !hasMoved(one, e) {
				found = append(found, NameOf(one)+" "+predicate)
			}
		}
		return found
	})
}

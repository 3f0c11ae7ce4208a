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
		case e.State == maintenance.TooOld: // A member that has just restarted looks the same until its role record arrives.
			found = append(found, name+" is too old to report its checks")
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
	if thisEdge := f.Edges[0]; len(Targeted(thisEdge)) == 0 {
		return Findings{"no upstream of this edge has its endpoints"}
	}
	return onEachEdge(f, func(e edge) (found []string) {
		for _, ep := range Targeted(e) {
			switch fault := faultOf(ep); {
			case isFormerAddress(ep, e):
			case fault != "":
				found = append(found, fault)
			case ep.Delivery != nil && ep.Delivery.Unconfirmed:
				found = append(found, NameOf(ep)+" may be outside its cluster, because no other node passes the delivery check")
			}
		}
		return found
	})
}

// NotServing says why a target that has been enabled does not get clients from all edges.
func NotServing(f maintenance.Fitness) Findings { return slices.Concat(Drained(f), Unfit(f)) }

// Drained says where the target is drained.
func Drained(f maintenance.Fitness) Findings {
	return aboutTarget(f, "is drained", func(ep endpoint) bool { return ep.Drained })
}

// Undrained says where the target is not drained.
func Undrained(f maintenance.Fitness) Findings {
	return aboutTarget(f, "is no longer drained", func(ep endpoint) bool { return !ep.Drained })
}

// Unchecked names the parts of the target that count as fit only because nothing checks them.
//
// An edge notices that a node has stopped in two ways: a connection that it keeps open ends, or an active health check fails. An endpoint
// is Unobserved if there is no such connection, and Probed if there is such a check.
func Unchecked(f maintenance.Fitness) Findings {
	isUnchecked := func(ep endpoint) bool { return ep.Unobserved && !ep.Probed }
	return aboutTarget(f, "has an endpoint without an active health check or the delivery check", isUnchecked)
}

// Unproven names the parts of the target that only an active health check watches, and that have not passed a probe in the last maxAge.
// The check reports a server as down only after several failed probes, so one that has just stopped would still look fit.
func Unproven(f maintenance.Fitness, maxAge time.Duration) Findings {
	return aboutTarget(f, "has not passed a new health check yet", func(ep endpoint) bool {
		lastProbePassed := ep.PassedAgo > 0
		passedLately := lastProbePassed && ep.PassedAgo < maxAge.Seconds()
		return ep.Unobserved && ep.Probed && !passedLately
	})
}

// Emptied names the upstreams that a drain of the target would leave without a fit endpoint.
func Emptied(f maintenance.Fitness) Findings {
	return emptiedUpstreams(f, "fit", func(ep endpoint, e edge) bool { return obstacleOf(ep, e) == "" })
}

// IsPending reports whether a delivery check has no result yet for some node, as in the first seconds of an edge.
func IsPending(f maintenance.Fitness) bool {
	isWaiting := func(ep endpoint) bool { return !ep.Gone && hasVerdict(ep, delivery.Waiting) }
	return slices.ContainsFunc(f.Edges, func(e edge) bool { return slices.ContainsFunc(e.Endpoints, isWaiting) })
}

// Targeted returns the endpoints of the target on one edge.
func Targeted(e maintenance.EdgeFitness) []maintenance.EndpointFitness {
	return slicesx.Filter(e.Endpoints, func(ep endpoint) bool { return ep.Targeted })
}

// NameOf returns the name of an endpoint's node. An endpoint without one is its own node, and is named by its address.
func NameOf(ep maintenance.EndpointFitness) string { return nameOf(ep.Endpoint) }

func nameOf(ep maintenance.Endpoint) string { return cmp.Or(ep.Node, ep.Endpoint) }

// faultOf says why an endpoint is not fit, or returns "".
func faultOf(ep endpoint) string {
	switch d := ep.Delivery; {
	case ep.Gone:
		return NameOf(ep) + " is gone from upstream " + ep.Upstream
	case d == nil, d.Verdict == delivery.Passes:
	case d.Verdict == delivery.Waiting:
		return NameOf(ep) + " has not passed the delivery check yet"
	case d.Verdict == delivery.Outside:
		return NameOf(ep) + " is outside its cluster: " + d.Reason
	case d.Verdict == delivery.Down:
		return NameOf(ep) + " is down: " + d.Reason
	default:
		return NameOf(ep) + " fails the delivery check: " + d.Reason
	}
	if ep.Fault == "" {
		return ""
	}
	return NameOf(ep) + " is not fit in upstream " + ep.Upstream + ": " + ep.Fault
}

// obstacleOf says why an endpoint cannot take the clients of the target, or returns "".
//
// Unlike [Unfit], it accepts an endpoint whose node is the only one to pass the delivery check (Delivery.Unconfirmed). In a cluster of two,
// the other node is the target, which may be drained precisely because it fails.
func obstacleOf(ep endpoint, e edge) string {
	if ep.Drained {
		return NameOf(ep) + " is drained"
	}
	if isSplitFromDrainedTarget(ep, e) {
		ep.Delivery = nil
	}
	return faultOf(ep)
}

// isSplitFromDrainedTarget reports whether an endpoint's node has lost contact only with the drained target.
//
// Suppose that the target restarts without rejoining a cluster of two. The delivery check cannot tell which node is at fault, and gives
// both the verdict Split. Counting the healthy node as unfit would then keep `rolling-restart --resume` from restarting the target again.
func isSplitFromDrainedTarget(ep endpoint, e edge) bool {
	counterparts := slicesx.Filter(e.Endpoints, func(other endpoint) bool {
		return hasVerdict(other, delivery.Split) && NameOf(other) != NameOf(ep)
	})
	isNotDrainedTarget := func(other endpoint) bool { return !other.Targeted || !other.Drained }
	return hasVerdict(ep, delivery.Split) && len(counterparts) > 0 && !slices.ContainsFunc(counterparts, isNotDrainedTarget)
}

// isFormerAddress reports whether a gone endpoint is only a former address of a node that its upstream still has.
func isFormerAddress(gone endpoint, e edge) bool {
	return gone.Gone && slices.ContainsFunc(e.Endpoints, func(other endpoint) bool {
		return !other.Gone && other.Upstream == gone.Upstream && NameOf(other) == NameOf(gone)
	})
}

func hasVerdict(ep endpoint, v delivery.Verdict) bool {
	return ep.Delivery != nil && ep.Delivery.Verdict == v
}

// emptiedUpstreams names the upstreams of the target in which no other endpoint is usable. The adjective describes a usable one.
func emptiedUpstreams(f maintenance.Fitness, adjective string, usable func(endpoint, edge) bool) Findings {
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

// aboutTarget returns the finding "NODE predicate", such as "node2 is drained", for each node of the target that has a matching endpoint.
func aboutTarget(f maintenance.Fitness, predicate string, matches func(endpoint) bool) Findings {
	return onEachEdge(f, func(e edge) (found []string) {
		for _, ep := range Targeted(e) {
			if matches(ep) && !isFormerAddress(ep, e) {
				found = append(found, NameOf(ep)+" "+predicate)
			}
		}
		return found
	})
}

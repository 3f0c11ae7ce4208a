package delivery

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/problem"
)

// The delivery check logs in to each EMQX node and sends test messages between the nodes. A node is Outside if it loses messages to or from
// the majority, and Split if messages are lost but it is unclear which side is at fault. A withheld node gets no new clients.

// Policy is what happens to a node that is outside its cluster. The values are those of health.delivery.on_split.
type Policy string

const (
	Report Policy = "report" // Nothing happens to its clients.
	Avoid  Policy = "avoid"  // It gets no new or moved clients.
	Close  Policy = "close"  // Its clients are also disconnected.

	AvoidThenClose Policy = "avoid_then_close" // Like Avoid at first, and like Close once it has been outside for a minute.
)

// reasonUntested is the reason for withholding a node that has yet to show that its messages reach the other nodes.
const reasonUntested = "it gets clients once the other nodes have heard it"

// node is a node of the upstream with its endpoints there.
type node struct {
	name      string // See nameOf.
	label     string // The name and the address, for messages.
	addresses []string
}

// nameOf returns the name of the node of an endpoint. An endpoint without one is its own node, and is named by its address.
func nameOf(node, address string) string { return cmp.Or(node, address) }

// nodesOf groups endpoints by their node, in the order of the endpoints.
func nodesOf(endpoints []balancer.Endpoint) (nodes []node) {
	for _, e := range endpoints {
		name := nameOf(e.Node, e.Addr)
		if i := slices.IndexFunc(nodes, func(n node) bool { return n.name == name }); i >= 0 {
			nodes[i].addresses = append(nodes[i].addresses, e.Addr)
			continue
		}
		n := node{name: name, label: e.Addr, addresses: []string{e.Addr}}
		if called := cmp.Or(e.Node, e.Name); called != "" {
			n.label = called + " (" + e.Addr + ")"
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// Result is the state of a check at one moment. It is immutable.
type Result struct {
	Policy Policy `json:"on_split"`
	Nodes  []Node `json:"nodes"` // In the order of the endpoints.

	upstream, topic string
	withholdsNew    bool // A node that appears now is withheld.
}

// Node is the result for one node.
type Node struct {
	Name     string  `json:"node"` // The address, for an endpoint that is its own node.
	Verdict  Verdict `json:"verdict"`
	Reason   string  `json:"reason,omitempty"`
	Withheld bool    `json:"withheld"` // It gets no new or moved clients.

	Label          string `json:"-"` // The name and the address.
	serves         bool   // It would get clients without the check.
	accountAtFault bool   // It refuses the check's MQTT account, and no other node accepts a new login with it either.
	returned       bool   // It has appeared or restarted, and has not passed since.
	outsideForLong bool   // It has been outside for longSplitRounds.
}

func (n Node) isWithheldAsOutside() bool { return n.Withheld && n.Verdict == Outside }

func (n Node) losesMessages() bool { return n.Verdict == Outside || n.Verdict == Split }

// newResult combines the verdicts with the state of the pool. Unless the policy is [Report], it also decides which nodes are withheld.
func newResult(upstream string, c *Config, nodes []node, judgements map[string]*Judgement) *Result {
	r := &Result{Policy: c.Policy, Nodes: []Node{}, upstream: upstream, topic: c.Topic}
	var serving []string
	for _, member := range c.Pool.Members() {
		if c.Pool.InUse(member.ID) {
			serving = append(serving, member.Addr)
		}
	}
	for _, n := range nodes {
		j := judgements[n.name]
		serves := slices.ContainsFunc(n.addresses, func(address string) bool { return slices.Contains(serving, address) })
		r.Nodes = append(r.Nodes, Node{
			Name: n.name, Verdict: j.Verdict, Reason: j.Reason, Label: n.label,
			serves: serves, accountAtFault: j.accountAtFault, returned: j.Returned, outsideForLong: j.OutsideRounds >= longSplitRounds,
		})
	}
	if c.Policy != Report {
		r.withhold(judgements)
	}
	return r
}

// Outside reports whether the node of an endpoint is withheld because it is outside its cluster, and whether its clients have to leave.
func (r *Result) Outside(node, address string) (outside, evict bool) {
	n, _ := r.node(nameOf(node, address))
	return n.isWithheldAsOutside(), r.evicts(n)
}

// evicts reports whether the clients of a node have to leave. They stay nevertheless while no other node can take them.
func (r *Result) evicts(n Node) bool {
	isDue := r.Policy == Close || r.Policy == AvoidThenClose && n.outsideForLong
	return n.isWithheldAsOutside() && isDue
}

// evictsLater reports whether the clients of a node will have to leave if it stays outside.
func (r *Result) evictsLater(n Node) bool {
	return n.isWithheldAsOutside() && r.Policy == AvoidThenClose && !n.outsideForLong
}

func (r *Result) node(name string) (Node, bool) {
	if i := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.Name == name }); i >= 0 {
		return r.Nodes[i], true
	}
	return Node{}, false
}

// reasonInCheckedPool returns why an endpoint of the checked upstream gets no clients, or "". The check may not know the endpoint yet.
func (r *Result) reasonInCheckedPool(e balancer.Endpoint) string {
	if _, known := r.node(nameOf(e.Node, e.Addr)); !known && r.withholdsNew {
		return reasonUntested
	}
	return r.reasonIfWithheld(e)
}

// reasonIfWithheld returns why the node of an endpoint is withheld, or "". The pools of other upstreams use it directly, so they never
// exclude a node that the check does not know.
func (r *Result) reasonIfWithheld(e balancer.Endpoint) string {
	n, _ := r.node(nameOf(e.Node, e.Addr))
	switch {
	case !n.Withheld:
		return ""
	case n.Verdict == Outside:
		return "outside its cluster: " + n.Reason
	case n.Verdict == Down: // The node has to come up first, so the other nodes are not what it waits for.
		return n.Reason
	case n.Reason != "":
		return n.Reason + "; " + reasonUntested
	}
	return reasonUntested
}

// problem joins the problems of the nodes that do not pass. A node that is waiting is no problem.
func (r *Result) problem() error {
	var all []error
	for _, n := range r.Nodes {
		about := func(kind problem.Kind, finding string) problem.Problem {
			finding += ": " + n.Reason
			if n.Verdict != Down {
				finding += r.effectOn(n)
			}
			finding += " (upstream " + r.upstream + ")"
			return problem.New(kind, problem.NodeSubject(n.Name, r.upstream), "node "+n.Label+" "+finding).WithCause(n.Name, "each "+finding)
		}
		switch n.Verdict {
		case Outside:
			all = append(all, about(problem.NodeOutsideCluster, "is outside its cluster").WithRemedy(r.remedyForOutside(n)))
		case Split:
			all = append(all, about(problem.NodeOutsideCluster, "may be outside its cluster"))
		case Unchecked:
			all = append(all, about(problem.NodeUnchecked, "cannot be checked for delivery").WithRemedy(r.remedyForUnchecked(n)))
		case Down:
			if n.serves { // Otherwise the pool agrees, and its endpoint is listed as down.
				all = append(all, about(problem.NodeUnchecked, "cannot be reached by the delivery check"))
			}
		}
	}
	return errors.Join(all...)
}

// remedyForOutside adds to the usual remedy how to change what happens to the clients of a node. It returns "" if there is nothing to add.
func (r *Result) remedyForOutside(n Node) string {
	const repair = "check `emqx ctl cluster status` and the RPC ports; "
	switch {
	case r.evictsLater(n):
		return repair + "a short split often only delays messages, so mqedge waits a minute before it moves the clients; " +
			"to keep them on the node, set health.delivery.on_split to avoid, and reload"
	case r.evicts(n):
		return repair + "the node gets clients again once it passes the delivery check"
	}
	return ""
}

// remedyForUnchecked blames the node if the same login works on another one, and otherwise the login. Passing nodes do not prove that the
// login works: EMQX keeps open connections when their password changes, so accountAtFault is tested too. The other nodes may also lack
// authentication, so the remedy asks the operator to check that.
func (r *Result) remedyForUnchecked(n Node) string {
	if r.countPassing() > 0 && !n.accountAtFault {
		return "other nodes pass with the same login, so check `emqx ctl cluster status`, whether the node hangs or the licence is used up, " +
			"and whether the others admit everybody"
	}
	return "unless the nodes hang or the licence is used up, give health.delivery.username and password a login that EMQX allows to " +
		"publish and subscribe to " + r.topic + "/#, and reload"
}

// effectOn says which clients a node that does not pass still gets, as the end of a sentence.
func (r *Result) effectOn(n Node) string {
	if !n.serves {
		return ""
	}
	if !n.Withheld {
		return "; it still gets clients"
	}
	anotherServes := slices.ContainsFunc(r.Nodes, func(other Node) bool { return other.serves && !other.Withheld })
	switch {
	case !anotherServes:
		return "; it gets new clients because no other node is up, but no moved ones"
	case r.evicts(n):
		return "; it gets no new clients, and its clients are moved to the other nodes"
	case r.evictsLater(n):
		return "; it gets no new clients, and its clients will be moved once this has lasted a minute"
	}
	return "; it gets no new clients"
}

// logChanges logs the nodes that differ from an earlier result.
func (r *Result) logChanges(before *Result, log *slog.Logger) {
	for _, n := range r.Nodes {
		was, _ := before.node(n.Name)
		if isWorthLogging(was, n) {
			r.logVerdict(was, n, log)
		}
		if before.evictsLater(was) && r.evicts(n) {
			log.Warn("node is still outside its cluster; disconnecting its clients", "upstream", r.upstream, "node", n.Label)
		}
	}
}

// isWorthLogging reports whether a node has another verdict, or whether one that loses messages has been withheld or restored.
func isWorthLogging(was, now Node) bool {
	if now.Verdict != was.Verdict {
		return true
	}
	return now.losesMessages() && now.Withheld != was.Withheld
}

// logVerdict logs the verdict of a node. was is zero if the earlier result did not have the node.
func (r *Result) logVerdict(was, n Node, log *slog.Logger) {
	fields := []any{"upstream", r.upstream, "node", n.Label}
	switch n.Verdict {
	case Outside:
		log.Warn("node is outside its cluster", append(fields, "reason", n.Reason, "excluded", n.Withheld)...)
	case Split:
		log.Warn("nodes do not deliver each other's messages, and it is unclear which is outside the cluster", append(fields, "reason", n.Reason, "excluded", n.Withheld)...)
	case Unchecked:
		if n.returned { // A booting node refuses even a login that is allowed. If that lasts, the problem in the status has the remedy.
			log.Warn("the delivery check cannot check a node that has just come up", append(fields, "reason", n.Reason)...)
			return
		}
		log.Warn("the delivery check cannot check a node; allow its login, and publishing and subscribing below its topic", append(fields, "reason", n.Reason, "topic", r.topic+"/#")...)
	case Down:
		log.Warn("the delivery check cannot connect to a node", append(fields, "reason", n.Reason)...)
	case Passes:
		if wasKnown := was.Verdict != ""; wasKnown {
			log.Info("node passes the delivery check", fields...)
		}
	}
}

// changesExclusions reports whether a node has been withheld or restored since an earlier result, is withheld with another verdict, or
// whether the eviction of its clients begins or ends.
func (r *Result) changesExclusions(before *Result) bool {
	for _, n := range r.Nodes {
		was, _ := before.node(n.Name)
		withheldOrRestored := n.Withheld != was.Withheld
		withheldForAnotherReason := n.Withheld && n.Verdict != was.Verdict
		evictionChanges := r.evicts(n) != before.evicts(was)
		if withheldOrRestored || withheldForAnotherReason || evictionChanges {
			return true
		}
	}
	return false
}

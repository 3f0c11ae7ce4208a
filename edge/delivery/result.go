package delivery

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/problem"
)

// Policy is what happens to a node that is outside its cluster. The values are those of health.delivery.on_split.
type Policy string

const (
	Report Policy = "report" // Nothing happens to its clients.
	Avoid  Policy = "avoid"  // It gets no new or moved clients.
	Close  Policy = "close"  // Its clients are also disconnected.
)

const unheard = "it gets clients once the other nodes have heard it"

// node is a node of the upstream with its endpoints there.
type node struct {
	name      string // As from nameOf.
	label     string // For people.
	addresses []string
}

func nameOf(node, address string) string { return cmp.Or(node, address) }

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
	newcomers       bool // A node that appears now is withheld.
}

// Node is the result for one node.
type Node struct {
	Name     string  `json:"node"` // The address, for an endpoint that is its own node.
	Verdict  Verdict `json:"verdict"`
	Reason   string  `json:"reason,omitempty"`
	Withheld bool    `json:"withheld"` // It gets no new or moved clients.

	Label  string `json:"-"` // The name and the address.
	serves bool   // It would get clients without the check.
}

func newResult(upstream string, c *Config, nodes []node, judgements map[string]*Judgement) *Result {
	r := &Result{Policy: c.Policy, Nodes: []Node{}, upstream: upstream, topic: c.Topic}
	var serving []string
	for _, m := range c.Pool.Members() {
		if c.Pool.InUse(m.ID) {
			serving = append(serving, m.Addr)
		}
	}
	for _, n := range nodes {
		j := judgements[n.name]
		serves := slices.ContainsFunc(n.addresses, func(a string) bool { return slices.Contains(serving, a) })
		r.Nodes = append(r.Nodes, Node{Name: n.name, Verdict: j.Verdict, Reason: j.Reason, Label: n.label, serves: serves})
	}
	if c.Policy != Report {
		r.withhold(judgements)
	}
	return r
}

// withhold decides which nodes get no clients.
func (r *Result) withhold(judgements map[string]*Judgement) {
	passing := 0
	for _, n := range r.Nodes {
		if n.Verdict == Passes {
			passing++
		}
	}
	majority := 2*passing > len(r.Nodes)
	withheld, left, trusted := 0, 0, 0
	for i := range r.Nodes {
		n, j := &r.Nodes[i], judgements[r.Nodes[i].Name]
		unproven := !j.Heard
		if len(r.Nodes) == 2 { // There is no majority against one of two. But a node that has just returned has no sessions to lose.
			other := judgements[r.Nodes[1-i].Name]
			n.Withheld = unproven && j.Returned && other.Heard && other.Verdict != Unchecked
		} else {
			n.Withheld = majority && (unproven || j.Verdict == Outside)
		}
		switch {
		case !n.serves || n.Verdict == Down:
		case n.Withheld:
			withheld++
		case j.Heard && j.Verdict != Unchecked:
			trusted++
			fallthrough
		default:
			left++
		}
	}
	// If no node is left, the pool gives new clients to the withheld ones, and evictions pause. But a few must not carry the load of many.
	overloads := left > 0 && withheld > left
	for i := range r.Nodes {
		n := &r.Nodes[i]
		n.Withheld = n.Withheld && !overloads && (trusted > 0 || n.Verdict == Outside || n.Verdict == Split)
	}
	r.newcomers = trusted > 0 && withheld < left && (2*passing > len(r.Nodes)+1 || len(r.Nodes) == 1)
}

// Outside reports whether the node of an endpoint is withheld because it is outside its cluster, and whether its clients have to leave.
func (r *Result) Outside(node, address string) (outside, evict bool) {
	n, _ := r.node(nameOf(node, address))
	outside = n.Withheld && n.Verdict == Outside
	return outside, outside && r.Policy == Close
}

func (r *Result) node(name string) (Node, bool) {
	if i := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.Name == name }); i >= 0 {
		return r.Nodes[i], true
	}
	return Node{}, false
}

// exclusion is the rule for the pool of the upstream, which may have got an endpoint that the check does not know yet.
func (r *Result) exclusion(e balancer.Endpoint) string {
	if _, known := r.node(nameOf(e.Node, e.Addr)); !known && r.newcomers {
		return unheard
	}
	return r.exclusionOfKnown(e)
}

func (r *Result) exclusionOfKnown(e balancer.Endpoint) string {
	switch n, _ := r.node(nameOf(e.Node, e.Addr)); {
	case !n.Withheld:
		return ""
	case n.Verdict == Outside:
		return "outside its cluster: " + n.Reason
	case n.Reason != "":
		return n.Reason + "; " + unheard
	}
	return unheard
}

// problem has a problem for each node that does not pass.
func (r *Result) problem() error {
	var all []error
	for _, n := range r.Nodes {
		about := func(kind problem.Kind, format string, args ...any) problem.Problem {
			return problem.New(kind, "node "+n.Name+" of "+r.upstream, "upstream "+r.upstream+": "+fmt.Sprintf(format, args...))
		}
		switch n.Verdict {
		case Outside:
			all = append(all, about(problem.NodeOutsideCluster, "node %s is outside its cluster: %s%s", n.Label, n.Reason, r.effectOn(n)))
		case Split:
			all = append(all, about(problem.NodeOutsideCluster, "node %s may be outside its cluster: %s%s", n.Label, n.Reason, r.effectOn(n)))
		case Unchecked:
			all = append(all, about(problem.NodeUnchecked, "the delivery of node %s cannot be checked: %s%s", n.Label, n.Reason, r.effectOn(n)).WithRemedy(r.remedyForUnchecked()))
		case Down:
			if n.serves { // Otherwise the pool agrees, and its endpoint is listed as down.
				all = append(all, about(problem.NodeUnchecked, "the delivery check cannot reach node %s: %s", n.Label, n.Reason))
			}
		}
	}
	return errors.Join(all...)
}

func (r *Result) remedyForUnchecked() string {
	if slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.Verdict == Passes }) {
		return "other nodes pass with the same login, so check `emqx ctl cluster status`, and whether the node hangs or the licence is used up"
	}
	return "unless the nodes hang or the licence is used up, give health.delivery.username and password a login that EMQX allows to " +
		"publish and subscribe to " + r.topic + "/#, and reload"
}

// effectOn says what a node that does not pass still gets.
func (r *Result) effectOn(n Node) string {
	switch {
	case !n.serves:
		return ""
	case !n.Withheld:
		return "; it still gets clients"
	case !slices.ContainsFunc(r.Nodes, func(other Node) bool { return other.serves && !other.Withheld }):
		return "; it gets new clients because no other node is in service, but no moved ones"
	}
	return "; it gets no new clients"
}

// logChanges logs the nodes whose verdict differs from an earlier result, and reports whether any is withheld or restored.
func (r *Result) logChanges(before *Result, log *slog.Logger) (changed bool) {
	for _, n := range r.Nodes {
		was, _ := before.node(n.Name)
		changed = changed || n.Withheld != was.Withheld || n.Withheld && n.Verdict != was.Verdict
		fields := []any{"upstream", r.upstream, "node", n.Label}
		switch same := n.Verdict == was.Verdict; {
		case n.Verdict == Outside && (!same || n.Withheld != was.Withheld):
			log.Warn("node is outside its cluster", append(fields, "reason", n.Reason, "excluded", n.Withheld)...)
		case n.Verdict == Split && (!same || n.Withheld != was.Withheld):
			log.Warn("nodes do not deliver each other's messages, and it is unclear which is outside the cluster", append(fields, "reason", n.Reason, "excluded", n.Withheld)...)
		case same:
		case n.Verdict == Unchecked:
			log.Warn("the delivery check cannot check a node; allow its login, and publishing and subscribing below its topic", append(fields, "reason", n.Reason, "topic", r.topic+"/#")...)
		case n.Verdict == Down:
			log.Warn("the delivery check cannot connect to a node", append(fields, "reason", n.Reason)...)
		case n.Verdict == Passes && was.Verdict != "":
			log.Info("node passes the delivery check", fields...)
		}
	}
	return changed
}

package exhook

import (
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// Observation is what an upstream has seen of the hooks of an EMQX node. It has no guesses: a node that has only closed its connection
// after the answer to OnProviderLoaded counts as loaded here, because it could not disprove the guess without getting clients.
type Observation struct {
	Node, Cluster string
	Source        netip.Addr // The address that the node calls from. It is zero if that is unknown.
	At            time.Time  // When the state was last seen. It is zero if the node is only remembered from an older version.
	Missing       bool       // The node has no hooks.
	Unloaded      bool       // They are missing because it has unloaded them, and not because it failed to load them.
	HooksKnown    bool       // The upstream knows which hooks the node should have.
	ChecksClients bool       // They include client.authenticate or client.authorize.
}

// Observations returns one observation for each named node. The slice must not be changed.
func (u *Upstream) Observations() []Observation { return u.status.Load().observations }

// NodeLoadedElsewhere forgets that a node lacks its hooks, if another process saw it load or call them later.
func (u *Upstream) NodeLoadedElsewhere(o Observation, at time.Time) {
	u.revise(o, func(n *node) {
		if at.After(n.since) && n.asking == nil {
			u.logEvent(slog.LevelInfo, "an EMQX node has loaded its hooks through another mqedge process", "node", n.broker.Node)
			u.dropNode(n)
			u.stateChanged = true
		}
	})
}

// NodeRuns tells whether a node without hooks still runs. Its calls cannot show that, because EMQX sends the same OnProviderUnloaded
// when it stops and when its exhook is disabled. A node that runs is never forgotten. One that has unloaded its hooks and stopped leaves
// the status until it runs again.
func (u *Upstream) NodeRuns(o Observation, runs bool) {
	u.revise(o, func(n *node) {
		if n.stopped = !runs && o.Unloaded; runs {
			n.ranAt = time.Now()
		}
	})
}

// revise calls f in the loop for the node of an observation, if its hooks are still missing.
func (u *Upstream) revise(o Observation, f func(*node)) {
	u.do(func() {
		for _, byName := range u.nodes.byName {
			if n := byName[o.Node]; n != nil && n.broker.Cluster == o.Cluster && n.hooks == HooksMissing {
				f(n)
			}
		}
	})
}

func (u *Upstream) observations() (all []Observation) {
	for v, byName := range u.nodes.byName {
		if len(byName) == 0 {
			continue
		}
		specs, known := u.loadedResponse(hook.Version(v))
		checks := slices.ContainsFunc(specs, func(s hook.Spec) bool {
			h, _ := hook.Named(hook.Version(v), s.Name)
			return h == hook.ClientAuthenticate || h == hook.ClientAuthorize
		})
		for name, n := range byName {
			if name == "" {
				continue
			}
			all = append(all, Observation{
				Node: name, Cluster: n.broker.Cluster, Source: n.source, At: n.since, HooksKnown: known, ChecksClients: checks,
				Missing: n.hooks == HooksMissing && n.problem != answerLost, Unloaded: n.problem == unloadedHooks,
			})
		}
	}
	return all
}

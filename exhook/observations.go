package exhook

import (
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// Observation is what an upstream has seen of whether an EMQX node has loaded its hooks. Package hookgate uses it to keep clients away from
// nodes without hooks. So it has no guesses: a node that has merely closed its connection after the response to OnProviderLoaded does not
// count as Missing, because without clients it could never disprove that by calling a hook.
type Observation struct {
	Node, Cluster  string
	Source         netip.Addr // The address that the node calls from. It is zero if that is unknown.
	At             time.Time  // When this state was last observed. It is zero if it comes from an older version's state file.
	LoadedAt       time.Time  // When this process last sent it a list of hooks. It is zero if that list was partial.
	Missing        bool       // The node has no hooks.
	Unloaded       bool       // The hooks are missing because it has unloaded them, and not because it failed to load them.
	Stopped        bool       // It has stopped since it unloaded them; see [Upstream.NodeRuns].
	HooksKnown     bool       // The upstream knows which hooks the node should have.
	ChecksClients  bool       // Those hooks include client.authenticate or client.authorize.
	OnlyAuthorizes bool       // Those hooks include client.authorize, but not client.authenticate.

	Load        Load        // The hooks that the node is known to have, and when this process last sent it any.
	CurrentList hook.ListID // The hooks that the node would get if it loaded them here now.
}

// Load is a response to a node's OnProviderLoaded. Processes share it by gossip, so its format must stay compatible.
type Load struct {
	At   time.Time   `json:"at"`
	List hook.ListID `json:"list"`
}

// Observations returns one observation for each named node. The slice must not be changed.
func (u *Upstream) Observations() []Observation { return u.status.Load().observations }

// MayCheckClients reports whether the hooks of the upstream include client.authenticate or client.authorize, or are not known yet.
func (u *Upstream) MayCheckClients() bool {
	checks := u.status.Load().checks
	return !checks.known || checks.authenticates || checks.authorizes
}

// Authenticates reports whether the hooks of the upstream are known to include client.authenticate.
func (u *Upstream) Authenticates() bool { return u.status.Load().checks.authenticates }

// NodeLoadedElsewhere forgets that a node lacks its hooks, if another process saw it load or call them later.
func (u *Upstream) NodeLoadedElsewhere(o Observation, at time.Time) {
	u.do(func() { u.nodes.loadedElsewhere(o, at) })
}

// NodeGotList records that another mqedge process has sent a node its list of hooks. It has no effect unless this upstream would send the
// same list, because EMQX can have several exhook servers configured, and a different list may come from another of them.
func (u *Upstream) NodeGotList(o Observation, l Load) {
	u.do(func() {
		for _, n := range u.nodes.matching(o) {
			u.hooks.answeredElsewhere(n, l)
		}
	})
}

// NodeGone forgets a node that has stopped or been replaced at the given time, unless it has been seen since.
func (u *Upstream) NodeGone(o Observation, at time.Time) {
	u.do(func() { u.nodes.forgetGone(o, at) })
}

// NodeRuns records whether a node without hooks still runs. Its calls cannot show that, because EMQX sends the same OnProviderUnloaded
// when it stops and when its exhook is disabled. A running node is never forgotten. A node that has unloaded its hooks and stopped is
// hidden from the status until it runs again.
func (u *Upstream) NodeRuns(o Observation, runs bool) {
	u.do(func() { u.nodes.setRunning(o, runs) })
}

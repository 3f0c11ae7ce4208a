package exhook

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
)

// node is an EMQX node in one version of the protocol.
type node struct {
	version    hook.Version
	broker     hook.Broker
	request    []byte // its OnProviderLoaded, or one derived from its other calls
	slot       int    // index in provider.loads
	unloadedAt time.Time
	lastCall   int64      // in ticks
	source     netip.Addr // The address that its latest call came from.
	ranAt      time.Time  // when it was last known to run without its hooks
	stopped    bool       // it has unloaded its hooks, and its endpoints do not respond

	answered     bool
	sent         []hook.Spec // the hooks in the latest response, if answered
	unregistered []*provider // providers whose hooks were unknown then

	hooks   NodeHooks
	problem string            // why the hooks are missing
	since   time.Time         // when hooks was last seen to be true; zero if it is only assumed
	asking  *call             // its OnProviderLoaded in progress
	client  *grpcrelay.Client // the connection of the latest response, while EMQX may not have received it

	calls atomic.Uint64
}

// nodes are the known EMQX nodes.
type nodes struct {
	all    []*node // oldest first
	byName [hook.V3 + 1]map[string]*node
	slots  []bool // in use
}

// maxNodes bounds the known nodes. Calls of others are served without OnProviderLoaded.
const maxNodes = 1000

func (n *nodes) slotCount() int { return len(n.slots) }

// nodeOf returns the node that sent a request, or nil if there are too many. An unknown node is added, because EMQX up
// to 5.8 does not repeat OnProviderLoaded after a restart of this process.
func (u *Upstream) nodeOf(m hook.Method, name, request []byte) *node {
	if n := u.nodes.byName[m.Version][string(name)]; n != nil {
		if !n.unloadedAt.IsZero() && time.Since(n.unloadedAt) > lateCalls { // it has loaded its hooks at another process
			u.loadNode(u.addNode(n.version, n.broker, n.request))
		}
		return n
	}
	n := u.addCaller(m, name, request)
	if n != nil {
		u.loadNode(n)
	}
	return n
}

// addCaller adds the unknown node that sent a request. It returns nil if there are too many.
func (u *Upstream) addCaller(m hook.Method, name, request []byte) *node {
	if len(u.nodes.all) >= maxNodes {
		return nil
	}
	b := hook.CallingNode(m, request)
	if b.Node != string(name) {
		return nil // the name was too long
	}
	if unnamed := u.nodes.byName[m.Version][""]; unnamed != nil && b.Version == "" {
		b.Version, b.Description = unnamed.broker.Version, unnamed.broker.Description
	}
	n := u.addNode(m.Version, b, hook.AppendLoadedRequest(nil, b))
	u.logEvent(slog.LevelInfo, "discovered an EMQX node from its hook calls", "node", b.Node, "version", b.Version, "protocol", m.Version.String())
	u.stateChanged = true
	return n
}

// shownNodes returns the nodes for the status. EMQX before 4.3.14 and 4.4.3 omits its name in OnProviderLoaded only. So
// a node without a name is left out once named ones are known, unless its hooks are missing.
func (u *Upstream) shownNodes() []*node {
	return slices.DeleteFunc(slices.Clone(u.nodes.all), func(n *node) bool {
		return n.stopped || n.broker.Node == "" && n.hooks != HooksMissing && len(u.nodes.byName[n.version]) > 1
	})
}

// addNode adds a node, or replaces it if it is known.
func (u *Upstream) addNode(v hook.Version, b hook.Broker, request []byte) *node {
	n := &u.nodes
	if old := n.byName[v][b.Node]; old != nil {
		old.broker, old.request, old.unloadedAt = b, request, time.Time{}
		for _, p := range u.providers {
			if s := &p.loads[old.slot]; s.state != asked { // otherwise it is in flight
				*s = load{}
			}
		}
		return old
	}
	at := slices.Index(n.slots, false)
	if at < 0 {
		at = len(n.slots)
		n.slots = append(n.slots, false)
	}
	n.slots[at] = true
	added := &node{version: v, broker: b, request: request, slot: at, lastCall: u.ticks, hooks: HooksUnconfirmed}
	n.all = append(n.all, added)
	n.byName[v][b.Node] = added
	u.clearSlot(at)
	return added
}

func (u *Upstream) dropNode(n *node) {
	delete(u.nodes.byName[n.version], n.broker.Node)
	u.nodes.all = slices.DeleteFunc(u.nodes.all, func(other *node) bool { return other == n })
	u.nodes.slots[n.slot] = false
	u.clearSlot(n.slot)
	n.slot = -1
}

// dropSilentNode makes space for a new node.
func (u *Upstream) dropSilentNode() {
	if len(u.nodes.all) < maxNodes {
		return
	}
	u.dropNode(slices.MinFunc(u.nodes.all, func(a, b *node) int { return int(a.lastCall - b.lastCall) }))
}

package peers

import (
	"log/slog"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
)

// edge is an edge with an upstream emqx.
type edge struct {
	*State
	t    *testing.T
	pool *balancer.Pool
	node *gossip.Node
}

// newEdge returns an edge that shares everything. Its node does not run.
func newEdge(t *testing.T, addrs ...string) *edge {
	t.Helper()
	e := &edge{t: t, pool: balancer.New("emqx", balancer.Options{}), node: newNode(t)}
	e.State = New(Options{Log: slog.New(slog.DiscardHandler)})
	e.has(addrs...)
	e.join(e.node)
	e.configure()
	return e
}

func newNode(t *testing.T) *gossip.Node {
	t.Helper()
	node, err := gossip.New(gossip.Options{KeyFile: testkey.File(t), Name: "edge-1", Bind: "127.0.0.1:0"})
	must.Succeed(t, err)
	return node
}

func (e *edge) has(addrs ...string) {
	var set []balancer.Endpoint
	for _, addr := range addrs {
		set = append(set, balancer.Endpoint{Addr: addr})
	}
	e.pool.Update(set)
}

func (e *edge) join(node *gossip.Node) {
	e.Join(Member{Node: node, Share: []string{"drains", "health", "tickets"}})
}

func (e *edge) configure() {
	e.Configure(Config{Upstreams: map[string]Upstream{"emqx": {Pool: e.pool}}})
}

package survey

import (
	"context"

	"github.com/mqedge/mqedge/configs"
)

// stickyClusters reports for each upstream with hash_strict on the client id whether all its brokers are seen to be one cluster. If so, the
// import may turn hash_strict off, because a client finds its session on any node.
func (s Brokers) stickyClusters(ctx context.Context, c *configs.Config, all map[string]Settings) map[string]bool {
	found := make(map[string]bool)
	for _, u := range s.upstreamsOf(c) {
		if u.config.HashStrict && u.config.HashKey == "client_id" {
			found[u.name] = all[u.name].OneCluster && u.allShareSessions(ctx)
		}
	}
	return found
}

// allShareSessions reports whether a test session from the first endpoint can be resumed at every other one. The delivery check does not
// show that, because it skips the endpoints that do not respond, and bridged brokers pass it too.
func (u brokerUpstream) allShareSessions(ctx context.Context) bool {
	dnsNotProbed := u.config.DNS != nil && len(u.ports) == len(u.config.Endpoints) // The DNS name has added no ports.
	if dnsNotProbed || len(responding(u.ports)) < len(u.ports) {
		return false
	}
	shared, _ := testSharedSessions(ctx, u.ports) // A test that fails has shown nothing, so the hash stays strict.
	return shared
}

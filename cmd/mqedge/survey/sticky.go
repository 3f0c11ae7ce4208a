package survey

import (
	"context"

	"github.com/mqedge/mqedge/configs"
)

// stickyClusters reports for each upstream with a strict hash on the client id whether all its brokers are seen to be one cluster.
func (s Brokers) stickyClusters(ctx context.Context, c *configs.Config, all map[string]Settings) map[string]bool {
	found := make(map[string]bool)
	for _, u := range s.upstreamsOf(c) {
		if u.config.HashStrict && u.config.HashKey == "client_id" {
			found[u.name] = all[u.name].OneCluster && u.allShareSessions(ctx)
		}
	}
	return found
}

// allShareSessions reports whether every endpoint is seen to take over a session. The delivery check does not show that, because it skips
// the endpoints that do not respond, and bridged brokers pass it too.
func (u brokerUpstream) allShareSessions(ctx context.Context) bool {
	hasUnaskedName := u.config.DNS != nil && len(u.ports) == len(u.config.Endpoints)
	if hasUnaskedName || len(responding(u.ports)) < len(u.ports) {
		return false
	}
	shared, _ := askSessions(ctx, u.ports) // A test that fails has shown nothing, so the hash stays strict.
	return shared
}

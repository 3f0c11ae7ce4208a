package probe

import (
	"context"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
)

// AtPort runs a prober against another port of the endpoint's host. Port 0 means the endpoint's own port.
type AtPort struct {
	Port int
	balancer.Prober
}

// Probe implements [balancer.Prober].
func (p AtPort) Probe(ctx context.Context, addr string) error {
	addr, err := dial.AtPort(addr, p.Port)
	if err != nil {
		return err
	}
	return p.Prober.Probe(ctx, addr)
}

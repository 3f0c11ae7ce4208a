package probe

import (
	"context"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
)

// AtPort probes another port of the endpoint's host, unless it is 0.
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

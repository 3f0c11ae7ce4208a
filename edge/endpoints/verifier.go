package endpoints

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

// Verifier probes the endpoints at which clients' connections have failed. It uses the same protocol, port and dialler as those
// connections, whereas the active health check ([Check]) may be configured with another protocol and port.
type Verifier struct {
	pool   *balancer.Pool
	prober atomic.Pointer[balancer.Prober]
}

// VerifierSettings say how a [Verifier] probes.
type VerifierSettings struct {
	Protocol   proxy.Protocol
	Dialer     dial.Dialer
	Mismatches *Mismatches // Records the endpoints for which send_proxy turns out to be wrong.
}

func NewVerifier(pool *balancer.Pool) *Verifier { return &Verifier{pool: pool} }

// Configure replaces the settings. Probes in progress finish with the previous settings.
func (v *Verifier) Configure(s VerifierSettings) {
	prober := s.prober()
	v.prober.Store(&prober)
}

// Run probes until ctx ends. See [balancer.Pool.Verify] and [balancer.Pool.Revisit].
func (v *Verifier) Run(ctx context.Context) {
	var revisiting sync.WaitGroup
	defer revisiting.Wait()
	revisiting.Go(func() { v.pool.Revisit(ctx, v) })
	v.pool.Verify(ctx, v)
}

// Probe implements [balancer.Prober].
func (v *Verifier) Probe(ctx context.Context, addr string) error {
	return (*v.prober.Load()).Probe(ctx, addr)
}

func (s VerifierSettings) prober() balancer.Prober {
	switch s.Protocol {
	case proxy.MQTT:
		return s.Mismatches.recording(probe.Ping{Dialer: s.Dialer})
	case proxy.MQTTOverWebSocket, proxy.HTTP:
		return s.Mismatches.recording(probe.HTTP{Dialer: s.Dialer, AnyStatus: true, WebSocket: s.Protocol == proxy.MQTTOverWebSocket})
	case proxy.GRPC:
		return probe.GRPC{Dialer: s.Dialer, AnyStatus: true}
	}
	return probe.TCP{Dialer: s.Dialer}
}

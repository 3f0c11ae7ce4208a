package doctor

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/probe"
)

const maxConcurrentProbes = 32

// Ask probes every endpoint in the same way as mqedge, and stores the results in h. For MQTT it connects like a client, which also detects
// whether only one side uses PROXY protocol.
func Ask(ctx context.Context, h *Host, o Options) {
	h.Endpoints = make(map[string]error)
	h.Services = make(map[string]Service)
	var mu sync.Mutex
	var wg sync.WaitGroup
	semaphore := make(chan struct{}, maxConcurrentProbes)
	goLimited := func(f func(context.Context)) {
		wg.Go(func() {
			semaphore <- struct{}{}
			defer func() { <-semaphore }()
			ctx, cancel := context.WithTimeout(ctx, survey.AskTimeout)
			defer cancel()
			f(ctx)
		})
	}
	startProbe := func(key, address string, prober balancer.Prober) {
		goLimited(func(ctx context.Context) {
			err := prober.Probe(ctx, address)
			mu.Lock()
			defer mu.Unlock()
			h.Endpoints[key] = err
		})
	}
	baseClientID := survey.NewClientID()
	configured := newNeeds(o.Config)
	var calls map[string]forwarded.Calls // The headers and path prefix for gRPC probes, by upstream.
	if o.Config != nil {
		calls = o.Config.OwnCalls()
	}
	for _, u := range configured.upstreams {
		// Upstreams may share endpoints, and EMQX disconnects a client when another one connects with its id.
		clientID := baseClientID + "-" + u.name
		d, err := survey.NewDialer(u.name, u.config)
		d.Authority, d.Calls = u.config.Authority, calls[u.name]
		prober := newProber(u, d, clientID)
		if err != nil {
			prober = failingProber{err}
		}
		if c := u.config.Kubernetes; c != nil {
			goLimited(func(ctx context.Context) {
				service := queryService(ctx, c)
				mu.Lock()
				defer mu.Unlock()
				h.Services[u.name] = service
			})
		}
		for i, e := range u.endpoints {
			startProbe(e.key, e.address, prober)
			if check := activeCheck(u, u.config.Endpoints[i], d, clientID+"-check"); check != nil && err == nil {
				startProbe(e.checkKey(), e.address, check)
			}
		}
	}
	for i, e := range configured.announced {
		if !e.isLocal(h) {
			continue // The agent on the endpoint's host checks it.
		}
		a := o.Config.Gossip.Announce[i]
		if prober := announcedProber(a, fmt.Sprintf("%s-announced-%d", baseClientID, i)); prober != nil {
			startProbe(e.key, h.checkAddress(o.Config.Gossip, e, a.Check), prober)
		}
	}
	wg.Wait()
}

// failingProber replaces a prober that could not be created.
type failingProber struct{ error }

func (f failingProber) Probe(context.Context, string) error { return f.error }

// newProber returns the prober for the endpoints of an upstream.
func newProber(u upstream, d dial.Dialer, clientID string) balancer.Prober {
	if u.onlyMQTT() {
		active := u.config.Health.Active
		return probe.MQTT{Dialer: d, ClientID: clientID, Username: active.Username, Password: active.Password}
	}
	if slices.Contains(u.protocols, "grpc") {
		d = d.ForHTTP2()
	}
	return probe.TCP{Dialer: d}
}

// onlyMQTT reports whether all listeners of the upstream have the protocol mqtt.
func (u upstream) onlyMQTT() bool {
	return len(u.protocols) > 0 && !slices.ContainsFunc(u.protocols, func(p string) bool { return p != "mqtt" })
}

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

const maxAsked = 32 // concurrent probes

// Ask probes every endpoint in the same way as mqedge, and stores the results in h. For MQTT it connects like a client, which also detects
// whether only one side uses PROXY protocol.
func Ask(ctx context.Context, h *Host, o Options) {
	h.Endpoints = make(map[string]error)
	h.Services = make(map[string]Service)
	var mu sync.Mutex
	var wg sync.WaitGroup
	turn := make(chan struct{}, maxAsked)
	inTurn := func(f func(context.Context)) {
		wg.Go(func() {
			turn <- struct{}{}
			defer func() { <-turn }()
			ctx, cancel := context.WithTimeout(ctx, survey.AskTimeout)
			defer cancel()
			f(ctx)
		})
	}
	ask := func(key, address string, prober balancer.Prober) {
		inTurn(func(ctx context.Context) {
			err := prober.Probe(ctx, address)
			mu.Lock()
			defer mu.Unlock()
			h.Endpoints[key] = err
		})
	}
	name := survey.NewClientID()
	n := newNeeds(o.Config)
	var calls map[string]forwarded.Calls
	if o.Config != nil {
		calls = o.Config.OwnCalls()
	}
	for _, u := range n.upstreams {
		// Upstreams may share endpoints, and EMQX disconnects a client when another one connects with its id.
		clientID := name + "-" + u.name
		d, err := survey.NewDialer(u.name, u.config)
		d.Authority, d.Calls = u.config.Authority, calls[u.name]
		prober := newProber(u, d, clientID)
		if err != nil {
			prober = failing{err}
		}
		if c := u.config.Kubernetes; c != nil {
			inTurn(func(ctx context.Context) {
				service := askService(ctx, c)
				mu.Lock()
				defer mu.Unlock()
				h.Services[u.name] = service
			})
		}
		for i, e := range u.endpoints {
			ask(e.key, e.address, prober)
			if check := activeCheck(u, u.config.Endpoints[i], d, clientID+"-check"); check != nil && err == nil {
				ask(e.checkKey(), e.address, check)
			}
		}
	}
	for i, e := range n.announced {
		if !e.isLocal(h) {
			continue // it is checked by its own agent
		}
		a := o.Config.Gossip.Announce[i]
		if prober := announcedProber(a, fmt.Sprintf("%s-announced-%d", name, i)); prober != nil {
			ask(e.key, h.checkAddress(o.Config.Gossip, e, a.Check), prober)
		}
	}
	wg.Wait()
}

// failing is a prober that could not be created.
type failing struct{ error }

func (f failing) Probe(context.Context, string) error { return f.error }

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

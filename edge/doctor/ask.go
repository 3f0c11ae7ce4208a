package doctor

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	askTimeout = 3 * time.Second // for the answer of an endpoint
	maxAsked   = 32              // concurrent probes
)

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
			ctx, cancel := context.WithTimeout(ctx, askTimeout)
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
	name := probeName()
	n := newNeeds(o.Config)
	var calls map[string]forwarded.Calls
	if o.Config != nil {
		calls = o.Config.OwnCalls()
	}
	for _, u := range n.upstreams {
		// Upstreams may share endpoints, and EMQX disconnects a client when another one connects with its id.
		clientID := name + "-" + u.name
		d, err := newDialer(u)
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

// newDialer returns a dialler that looks to endpoints like that of a running edge.
func newDialer(u upstream) (dial.Dialer, error) {
	d := dial.Dialer{Proxy: dial.ProxyVersion(u.config.SendProxy), Sources: ports.New()}
	var sources []netip.Addr
	for _, text := range u.config.SourceAddresses {
		source, err := netip.ParseAddr(text)
		if err != nil {
			return d, err
		}
		sources = append(sources, source)
	}
	d.Sources.Configure(sources, ports.Available())
	if t := u.config.TLS; t != nil {
		store, err := certs.OpenClient("upstreams."+u.name, certs.ClientOptions{
			CAFile: t.CAFile, CertFile: t.CertFile, KeyFile: t.KeyFile, ServerName: t.ServerName, Legacy: t.Legacy,
		}, slog.New(slog.DiscardHandler))
		if err != nil {
			return d, err
		}
		d.TLS = store.ClientConfig
	}
	return d, nil
}

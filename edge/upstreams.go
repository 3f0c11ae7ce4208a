package edge

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/gossipsource"
	"github.com/mqedge/mqedge/discovery/kubernetes"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/endpoints"
	"github.com/mqedge/mqedge/edge/maintenance/datapath"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/web"
)

// upstream holds the running components of one configured upstream.
type upstream struct {
	pool            *balancer.Pool
	inventory       *discovery.Inventory
	gossip          *gossipsource.Source  // Nil without discovery by gossip.
	kubernetes      *kubernetes.Source    // Nil without discovery by Kubernetes.
	proxyMismatches *endpoints.Mismatches // The endpoints that disagree with send_proxy about the PROXY protocol.
	verifier        *endpoints.Verifier   // It probes endpoints to which connections have failed.
	check           *endpoints.Check      // Nil without an active health check.
	delivery        *delivery.Check       // Nil without a delivery check of its own.
	coveringChecks  []*delivery.Check     // Its own delivery check or, for MQTT, those of other upstreams that may share its nodes.
	sourcePorts     *ports.Set            // Empty if the kernel chooses the source ports.
	sourceAddrs     []netip.Addr
	certs           *certs.ClientStore // Nil without TLS to the endpoints.
	dialer          dial.Dialer        // For all connections to the endpoints.
	requests        *web.Upstream      // Nil without HTTP.
	calls           *calls             // Nil without gRPC.
	route           *proxy.Route       // What listeners need to send connections here.
}

// upstreamPlan adds the components of one upstream to a plan.
type upstreamPlan struct {
	*planner
	*upstream
	name   string
	config *configs.Upstream

	inheritedHealth []balancer.HealthState // From the previous process; applied once the pool has endpoints.
}

func (p *planner) useUpstreams() (err error) {
	for _, name := range slices.Sorted(maps.Keys(p.g.config.Upstreams)) {
		if p.g.upstreams[name], err = p.useUpstream(name); err != nil {
			return err
		}
	}
	return nil
}

// useUpstream adds an upstream. Discovery starts before the health checks, except for the verifier, which the gossip source needs for
// its probes.
func (p *planner) useUpstream(name string) (*upstream, error) {
	up := &upstreamPlan{planner: p, upstream: &upstream{}, name: name, config: p.g.config.Upstreams[name]}
	err := untilError(
		up.usePool, up.useSourceAddresses, up.useTLS, up.useDialer, up.useInventory, up.useVerifier, up.useSources,
		up.useCheck, up.useHostWatch, up.useCalls, up.useRequests,
	)
	if err != nil {
		return nil, err
	}
	up.route = routeTo(up.config)
	up.route.Name, up.route.Upstream, up.route.Dialer = up.name, up.pool, up.dialer
	if up.calls != nil {
		up.route.Calls = up.calls
	}
	up.route.Requests = up.requests
	return up.upstream, nil
}

func (up *upstreamPlan) component(part string) string { return "upstreams." + up.name + "." + part }

func (up *upstreamPlan) usePool() (err error) {
	o := poolOptions(up.config, up.endpointChanged)
	up.pool, err = component.Use(up.plan, component.Spec[*balancer.Pool]{
		Name:      up.component("pool"),
		State:     component.Carry(&up.inheritedHealth, (*balancer.Pool).HealthStates, "upstreams", up.name, "standings"),
		Open:      func(*balancer.Pool) (*balancer.Pool, error) { return balancer.New(up.name, o), nil },
		Configure: func(p *balancer.Pool) { p.Configure(o) },
		InUse:     isConnected,
	})
	return err
}

// whileConnected keeps a component of a removed upstream while its pool has connections, without keeping the rest of its configuration.
func whileConnected[T any](p *balancer.Pool) func(T) bool {
	return func(T) bool { return isConnected(p) }
}

// isConnected reports whether there are connections through p.
func isConnected(p *balancer.Pool) bool { return len(datapath.Connected(p)) > 0 }

func (up *upstreamPlan) useSourceAddresses() (err error) {
	var inUse []netip.Addr
	if running := up.old.upstreams[up.name]; running != nil {
		inUse = running.sourceAddrs
	}
	if up.sourceAddrs, err = sourceAddresses(up.name, up.config.SourceAddresses, inUse); err != nil {
		return err
	}
	up.sourcePorts, err = component.Use(up.plan, component.Spec[*ports.Set]{
		Name:      up.component("source_addresses"),
		Stateless: "each connection that is handed over brings its source port",
		Open:      func(*ports.Set) (*ports.Set, error) { return ports.New(), nil },
		Configure: func(s *ports.Set) { s.Configure(up.sourceAddrs, up.g.localPorts()) },
		InUse:     whileConnected[*ports.Set](up.pool),
	})
	return err
}

func (up *upstreamPlan) useTLS() (err error) {
	c := up.config.TLS
	if c == nil {
		return nil
	}
	up.certs, err = component.Use(up.plan, component.Spec[*certs.ClientStore]{
		Name: up.component("tls"), Settings: up.g.loadCount, // Every reload rereads the files.
		Stateless: "it is read from files",
		Open: func(*certs.ClientStore) (*certs.ClientStore, error) {
			o := clientOptions(c)
			o.Files = up.files
			s, err := certs.OpenClient(up.name, o, up.log)
			if err != nil {
				return nil, fmt.Errorf("upstreams.%s.tls: %w", up.name, err)
			}
			return s, nil
		},
		Run: func(ctx context.Context, s *certs.ClientStore) { s.Run(ctx) },
	})
	return err
}

func (up *upstreamPlan) useDialer() error {
	c := up.config
	up.dialer = dial.Dialer{Names: up.names, TCP: tcpOptions(c.TCP), Proxy: dial.ProxyVersion(c.SendProxy), Timeout: c.ConnectTimeout, Authority: c.Authority}
	up.dialer.Calls = up.g.ownCalls[up.name] // Headers and path prefix for gRPC calls, such as health checks.
	if len(up.sourceAddrs) > 0 {
		up.dialer.Sources = up.sourcePorts
	}
	if up.certs != nil {
		up.dialer.TLS = up.certs.ClientConfig
		up.dialer.StdRecords = c.TLS.RecordLayer == configs.GoRecordLayer
	}
	return nil
}

func (up *upstreamPlan) useVerifier() (err error) {
	up.proxyMismatches, err = component.Use(up.plan, component.Spec[*endpoints.Mismatches]{
		Name: up.component("send_proxy"), Settings: up.dialer.Proxy,
		Stateless: "the next failed probe finds a mismatch again",
		Open: func(*endpoints.Mismatches) (*endpoints.Mismatches, error) {
			return endpoints.NewMismatches(up.name, up.log).WithNodesOf(up.pool), nil
		},
	})
	if err != nil {
		return err
	}
	up.verifier, err = component.Use(up.plan, component.Spec[*endpoints.Verifier]{
		Name:      up.component("health.passive"),
		Stateless: "the pool passes on the health states",
		Open:      func(*endpoints.Verifier) (*endpoints.Verifier, error) { return endpoints.NewVerifier(up.pool), nil },
		Configure: func(v *endpoints.Verifier) {
			v.Configure(endpoints.VerifierSettings{
				Protocol: proxy.Protocol(up.g.protocols[up.name]), Dialer: up.dialer, Mismatches: up.proxyMismatches,
			})
		},
		Run: func(ctx context.Context, v *endpoints.Verifier) { v.Run(ctx) },
	})
	return err
}

func (up *upstreamPlan) useCheck() (err error) {
	if up.config.Health.Active.Type == "none" {
		return nil
	}
	settings, ports := checkSettings(up.config), checkPorts(up.config)
	up.check, err = component.Use(up.plan, component.Spec[*endpoints.Check]{
		Name: up.component("health.active"), Settings: []any{settings, ports},
		Stateless: "the pool passes on the health states",
		Open: func(*endpoints.Check) (*endpoints.Check, error) {
			return endpoints.NewCheck(endpoints.CheckOptions{
				CheckSettings: settings, Ports: ports, Upstream: up.name, Pool: up.pool, ClientID: up.probeName + "-" + up.name,
				Mismatches: up.proxyMismatches, Log: up.log,
			}), nil
		},
		Configure: func(c *endpoints.Check) { c.Configure(up.dialer, up.gossip) },
		Run:       func(ctx context.Context, c *endpoints.Check) { c.Run(ctx) },
	})
	return err
}

// useHostWatch adds the component that ends connections to vanished hosts.
func (up *upstreamPlan) useHostWatch() error {
	_, err := component.Use(up.plan, component.Spec[*proxy.HostWatch]{
		Name:      up.component("tcp"),
		Stateless: "the next process tests the connections again",
		Open: func(*proxy.HostWatch) (*proxy.HostWatch, error) {
			return proxy.NewHostWatch(up.pool, up.current.allListeners), nil
		},
		Configure: func(w *proxy.HostWatch) { w.Configure(up.dialer.TCP) },
		Run:       func(ctx context.Context, w *proxy.HostWatch) { w.Run(ctx) },
	})
	return err
}

// probeName is what the client ids of this process's probes begin with. EMQX closes the older of two connections with one id, so no
// other process may use it.
func probeName() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return "mqedge-probe-" + host + "-" + strings.ToLower(rand.Text()[:6])
}

// useRequests adds the component that forwards HTTP requests, if a listener sends any to this upstream.
func (up *upstreamPlan) useRequests() (err error) {
	if !up.g.served.With(up.name, string(proxy.HTTP)) {
		return nil
	}
	up.requests, err = component.Use(up.plan, component.Spec[*web.Upstream]{
		Name:      up.component("requests"),
		Stateless: "the old process finishes its requests",
		Open:      func(*web.Upstream) (*web.Upstream, error) { return web.NewUpstream(up.pool), nil },
		Configure: func(u *web.Upstream) {
			u.Configure(web.UpstreamSettings{
				Dialer: up.dialer, AnswerTimeout: up.config.ResponseTimeout, Tries: up.config.Tries, HashKey: hashKey(up.config),
			})
		},
		InUse: whileConnected[*web.Upstream](up.pool),
		Close: (*web.Upstream).Close,
	})
	return err
}

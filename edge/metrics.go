package edge

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"slices"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/cluster"
	"github.com/mqedge/mqedge/edge/endpoints"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/ports"
)

// registerMetrics makes the registry. Packages export what they count, each time
// for what is in force, so that nothing of an earlier configuration remains.
func (e *Edge) registerMetrics() {
	e.reloads = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "mqedge_reloads_total", Help: "Reloads of the configuration."}, []string{"result"})
	e.reloads.WithLabelValues("ok")
	e.reloads.WithLabelValues("failed")
	e.lastReload = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "mqedge_last_reload_success_timestamp_seconds", Help: "Unix time at which the current configuration was loaded.",
	})
	e.lastReload.SetToCurrentTime()
	e.stalls = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "mqedge_relay_stalls_total", Help: "Times that one iteration of an event loop took more than a second.",
	})
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "mqedge_build_info", Help: "Always 1; the version is a label.", ConstLabels: prometheus.Labels{"version": e.options.Version},
	})
	info.Set(1)
	readiness := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "mqedge_ready", Help: "1 while /readyz answers 200."}, func() float64 {
		if ok, _ := (source{e}).Ready(); ok {
			return 1
		}
		return 0
	})
	e.proxyMetrics = proxy.NewMetrics(e.listeners)

	now := inForce{e}
	e.registry = prometheus.NewRegistry()
	e.registry.MustRegister(
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		info, readiness, e.reloads, e.lastReload, e.upgrades, e.stalls, e.reconnectsMetric(), journal.NewCollector(e.journal),
		e.proxyMetrics, accesslog.NewCollector(now.accessLog), ports.NewCollector(now.ports), certs.NewCollector(e.certificates), acme.NewCollector(e.automatic),
		balancer.NewCollector(now.pools), exhook.NewCollector(now.calls), endpoints.NewCollector(now.checks),
		gossip.NewCollector(now.node, slices.Concat(maintenance.Kinds(), cluster.Kinds(), []string{hookgate.Kind})...), announce.NewCollector(now.announcer), e.cluster, e.maintenance,
	)
}

// inForce gives collectors what they export of the generation in force.
type inForce struct{ e *Edge }

func (f inForce) pools() []*balancer.Pool {
	var out []*balancer.Pool
	for _, up := range f.e.current.Load().upstreams {
		out = append(out, up.pool)
	}
	return out
}

func (f inForce) ports() map[string]*ports.Set {
	out := make(map[string]*ports.Set)
	for name, up := range f.e.current.Load().upstreams {
		out[name] = up.sources
	}
	return out
}

func (f inForce) checks() []*endpoints.Check {
	var out []*endpoints.Check
	for _, up := range f.e.current.Load().upstreams {
		if up.check != nil {
			out = append(out, up.check)
		}
	}
	return out
}

func (f inForce) calls() []*exhook.Upstream {
	var out []*exhook.Upstream
	for _, up := range f.e.current.Load().upstreams {
		if up.calls != nil {
			out = append(out, up.calls.carrier.Upstream)
		}
	}
	return out
}

func (f inForce) accessLog() *accesslog.Log { return f.e.current.Load().accessLog }

func (f inForce) node() *gossip.Node {
	if m := f.e.current.Load().gossip; m != nil {
		return m.node
	}
	return nil
}

func (f inForce) announcer() *announce.Announcer {
	if m := f.e.current.Load().gossip; m != nil {
		return m.announcer
	}
	return nil
}

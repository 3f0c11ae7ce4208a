package exhook

import "github.com/prometheus/client_golang/prometheus"

var (
	callsDesc = prometheus.NewDesc("mqedge_grpc_calls_total",
		"Finished gRPC calls by method and status code.", []string{"upstream", "method", "code"}, nil)
	callSecondsDesc = prometheus.NewDesc("mqedge_grpc_call_seconds",
		"Time from the request of a gRPC call until its response was sent.", []string{"upstream", "method", "code"}, nil)
	loadedDesc = prometheus.NewDesc("mqedge_exhook_provider_loaded",
		"1 while a hook server is ready for calls: the server is connected, and has answered the OnProviderLoaded call of every EMQX node.", []string{"upstream", "endpoint"}, nil)
	fallbacksDesc = prometheus.NewDesc("mqedge_exhook_fallbacks_total",
		"Hook calls that no hook server answered, so that mqedge gave EMQX the answer configured in on_failure.", []string{"upstream", "hook"}, nil)
	earlyQueuedDesc = prometheus.NewDesc("mqedge_exhook_early_ack_queued_total",
		"Hook calls that mqedge acknowledged to EMQX at once (early_ack), and queued for a hook server.", []string{"upstream", "hook"}, nil)
	earlyDroppedDesc = prometheus.NewDesc("mqedge_exhook_early_ack_dropped_total",
		"Hook calls that mqedge acknowledged to EMQX (early_ack), but never delivered to a hook server.", []string{"upstream", "hook"}, nil)
	driftDesc = prometheus.NewDesc("mqedge_exhook_drift",
		"EMQX nodes whose loaded hooks differ from the hooks that the hook servers currently register.", []string{"upstream"}, nil)
	waitingCallsDesc = prometheus.NewDesc("mqedge_grpc_calls_waiting",
		"Hook calls that are waiting because all hook servers are unavailable or full. Calls that mqedge has already acknowledged (early_ack) are not counted.", []string{"upstream"}, nil)
	queueWaitingDesc = prometheus.NewDesc("mqedge_exhook_queue_waiting",
		"Calls that are waiting for a hook server, by queue: session, authorize, authenticate, connect, publish, events, early_ack, late_logins or other.", []string{"upstream", "queue"}, nil)
	queueOldestDesc = prometheus.NewDesc("mqedge_exhook_queue_oldest_seconds",
		"How long the oldest hook call in a queue has waited for a hook server, or 0 if the queue is empty.", []string{"upstream", "queue"}, nil)
	earlyFailingDesc = prometheus.NewDesc("mqedge_exhook_early_ack_failing",
		"1 while the queued calls of at least one hook are stuck, because every attempt to deliver them to a hook server fails. mqedge has already acknowledged these calls to EMQX (early_ack).", []string{"upstream"}, nil)
	limitDesc = prometheus.NewDesc("mqedge_exhook_provider_limit",
		"The maximum number of concurrent calls that mqedge sends to an overloaded hook server. The value is 0 while the server is not overloaded.", []string{"upstream", "endpoint"}, nil)
	clientErrorsDesc = prometheus.NewDesc("mqedge_grpc_refused_total",
		"Errors of gRPC clients, by reason: call (a call exceeds a limit or is not gRPC), stream (a stream violates HTTP/2) or connection (mqedge closed a client's connection because of the client's errors).", []string{"upstream", "reason"}, nil)
	nodesDesc = prometheus.NewDesc("mqedge_exhook_nodes",
		"EMQX nodes by the state of their hooks: loaded (in use), unconfirmed (not called since a load or a possible restart), partial (loaded before all hook servers had registered) or missing.", []string{"upstream", "hooks"}, nil)
	nodeCallsDesc = prometheus.NewDesc("mqedge_exhook_node_calls_total",
		"Hook calls by the EMQX node that made them. At most 64 nodes have their own series. The calls of further nodes are counted under the node name other. When all 64 series are in use, a new node takes the place of a node that has made no call for 30 seconds.", []string{"upstream", "node"}, nil)
)

type collector struct{ upstreams func() []*Upstream }

// NewCollector returns a collector over the upstreams that the function returns at
// the time of each scrape. They must differ in name.
func NewCollector(upstreams func() []*Upstream) prometheus.Collector { return collector{upstreams} }

func (c collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		callsDesc, callSecondsDesc, loadedDesc, fallbacksDesc, earlyQueuedDesc, earlyDroppedDesc, driftDesc, waitingCallsDesc, clientErrorsDesc, nodesDesc, nodeCallsDesc,
		queueWaitingDesc, queueOldestDesc, earlyFailingDesc, limitDesc,
	} {
		out <- d
	}
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, u := range c.upstreams() {
		u.collect(out)
	}
}

func (u *Upstream) collect(out chan<- prometheus.Metric) {
	s := u.Stats()
	for _, m := range s.Calls {
		code := m.Code.String()
		out <- prometheus.MustNewConstMetric(callsDesc, prometheus.CounterValue, float64(m.Count), u.name, m.Method, code)
		out <- prometheus.MustNewConstHistogram(callSecondsDesc, m.Count, m.Seconds, m.Buckets, u.name, m.Method, code)
	}
	status := u.Status()
	clientErrors := map[string]uint64{"call": status.Relay.Refused, "stream": status.Relay.Malformed, "connection": status.Relay.Faults}
	for reason, n := range clientErrors {
		out <- prometheus.MustNewConstMetric(clientErrorsDesc, prometheus.CounterValue, float64(n), u.name, reason)
	}
	if !u.handlesHooks {
		return
	}
	for _, h := range status.Hooks {
		for d, n := range map[*prometheus.Desc]uint64{fallbacksDesc: h.Fallbacks, earlyQueuedDesc: h.EarlyQueued, earlyDroppedDesc: h.EarlyDropped} {
			if n > 0 {
				out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), u.name, h.Name)
			}
		}
	}
	for _, p := range status.Providers {
		loaded := 0.0
		if p.Loaded {
			loaded = 1
		}
		out <- prometheus.MustNewConstMetric(loadedDesc, prometheus.GaugeValue, loaded, u.name, p.Address)
		out <- prometheus.MustNewConstMetric(limitDesc, prometheus.GaugeValue, float64(p.Limit), u.name, p.Address)
	}
	u.collectQueues(out, status.Queues)
	out <- prometheus.MustNewConstMetric(driftDesc, prometheus.GaugeValue, float64(len(status.Drift)), u.name)
	out <- prometheus.MustNewConstMetric(waitingCallsDesc, prometheus.GaugeValue, float64(status.Waiting), u.name)
	byHooks := map[NodeHooks]int{HooksLoaded: 0, HooksUnconfirmed: 0, HooksPartial: 0, HooksMissing: 0}
	for _, n := range status.Nodes {
		byHooks[n.Hooks]++
	}
	for hooks, n := range byHooks {
		out <- prometheus.MustNewConstMetric(nodesDesc, prometheus.GaugeValue, float64(n), u.name, string(hooks))
	}
	for node, n := range s.Nodes {
		out <- prometheus.MustNewConstMetric(nodeCallsDesc, prometheus.CounterValue, float64(n), u.name, node)
	}
}

func (u *Upstream) collectQueues(out chan<- prometheus.Metric, queues []QueueStatus) {
	failing := 0.0
	for _, q := range queues {
		out <- prometheus.MustNewConstMetric(queueWaitingDesc, prometheus.GaugeValue, float64(q.Waiting), u.name, q.Name)
		out <- prometheus.MustNewConstMetric(queueOldestDesc, prometheus.GaugeValue, q.OldestSeconds, u.name, q.Name)
		if q.Failing {
			failing = 1
		}
	}
	out <- prometheus.MustNewConstMetric(earlyFailingDesc, prometheus.GaugeValue, failing, u.name)
}

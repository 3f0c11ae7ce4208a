package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/internal/numtext"
)

// NeedsRunningEdge reports whether an edge that runs with a configuration knows nodes that the file does not list.
func NeedsRunningEdge(c *configs.Config) bool {
	return LearnsOfHooks(c) || slices.ContainsFunc(slices.Collect(maps.Values(c.Upstreams)), (*configs.Upstream).UsesRegistry)
}

// CheckDelivery sends test messages between the nodes of each MQTT upstream with several endpoints, and stores the results in h. It uses
// the endpoints of the file that [Ask] has found working, and those that a running edge has discovered, by upstream.
func CheckDelivery(ctx context.Context, h *Host, c *configs.Config, discovered map[string][]balancer.Endpoint) {
	ctx, cancel := context.WithTimeout(ctx, survey.DeliveryTimeout)
	defer cancel()
	h.Delivery = make(map[string]*delivery.Result)
	var mu sync.Mutex
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, u := range newNeeds(c).upstreams {
		endpoints := slices.Clone(discovered[u.name])
		for i, e := range u.endpoints {
			probeErr := h.Endpoints[e.key]
			if listed := u.config.Endpoints[i]; probeErr == nil {
				endpoints = append(endpoints, balancer.Endpoint{Addr: listed.Address, Name: listed.Name, Node: listed.Node})
			}
		}
		dialer, err := survey.NewDialer(u.name, u.config)
		if err != nil || len(endpoints) < 2 || !c.Served().MQTT(u.name) { // The probes of the endpoints report the error.
			continue
		}
		wg.Go(func() {
			result := survey.CheckOnce(ctx, u.name, endpoints, delivery.Config{Account: u.account(), Dialer: dialer})
			mu.Lock()
			defer mu.Unlock()
			h.Delivery[u.name] = result
		})
	}
}

// account returns the login of the upstream's delivery check, or else that of its health check.
func (u upstream) account() delivery.Account {
	active := u.config.Health.Active
	a := delivery.Account{Username: active.Username, Password: active.Password, Topic: configs.DeliveryTopic, WebSocket: slices.Contains(u.protocols, "mqtt_ws")}
	if d := u.config.Health.Delivery; d != nil {
		a.Username, a.Password, a.Topic = d.Username, d.Password, d.Topic
	}
	return a
}

// splitClusters finds nodes that do not deliver each other's messages.
func splitClusters(s subject) []Finding {
	var out []Finding
	for _, u := range s.needs.upstreams {
		r := s.host.Delivery[u.name]
		if r == nil {
			continue
		}
		if apart := describeNodes(r, delivery.Outside, delivery.Split); apart != nil {
			out = append(out, Finding{
				Severity: Warning, What: fmt.Sprintf("upstream %s: its %d nodes do not form one cluster", u.name, len(r.Nodes)),
				Why: "Each side passes its health checks and acknowledges messages, but subscribers on the other side do not get them. " +
					"Let the nodes join their cluster and reach each other's RPC port, or drain the smaller side.",
				Details: apart, Commands: []string{"emqx ctl cluster status", "emqx_ctl cluster status # EMQX 4"},
			})
		}
		if unchecked := describeNodes(r, delivery.Unchecked, delivery.Waiting, delivery.Down); unchecked != nil {
			f := Finding{
				Severity: Note, What: fmt.Sprintf("upstream %s: the delivery of messages cannot be checked on %s", u.name, numtext.Count(len(unchecked), "node")),
				Why: "A node that is outside its cluster would go unnoticed. Unless the licence is used up, or a node hangs, which stalls logins on all of them, " +
					"set health.delivery.username and password to a login that EMQX allows to publish and subscribe to " + u.topics() + ".",
				Details: unchecked,
			}
			if u.config.Health.Delivery != nil {
				f.Severity = Warning
			}
			out = append(out, f)
		}
	}
	return out
}

func (u upstream) topics() string { return u.account().Topic + "/#" }

func publishedTo(s subject) (topics []string) {
	for _, u := range s.needs.upstreams {
		if s.host.Delivery[u.name] != nil && !slices.Contains(topics, u.topics()) {
			topics = append(topics, u.topics())
		}
	}
	return topics
}

func describeNodes(r *delivery.Result, verdicts ...delivery.Verdict) (lines []string) {
	for _, n := range r.Nodes {
		if slices.Contains(verdicts, n.Verdict) {
			lines = append(lines, n.Label+"  "+n.Reason)
		}
	}
	return lines
}

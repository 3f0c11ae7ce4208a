package doctor

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"strings"
	"sync"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/balancer/probe"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/proxy/dial"
)

// NodeSurvey is what a node has shown before there is a configuration.
type NodeSurvey struct {
	Address      string
	Failure      string // Why it does not respond as an MQTT broker, or "".
	ExpectsProxy bool
	NeedsLogin   bool // It does not accept a client without a user name.
}

// SurveyNodes asks each node whether it expects the PROXY protocol.
func SurveyNodes(ctx context.Context, addresses []string) []NodeSurvey {
	prober := probe.MQTT{Dialer: dial.Dialer{Proxy: 2}, ClientID: probeName()}
	all := make([]NodeSurvey, len(addresses))
	var probes sync.WaitGroup
	for i, address := range addresses {
		probes.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, askTimeout)
			defer cancel()
			all[i] = surveyOf(address, prober.Probe(ctx, address))
			all[i].NeedsLogin = all[i].Failure == "" && !all[i].acceptsAnonymous(ctx)
		})
	}
	probes.Wait()
	return all
}

func (n NodeSurvey) dialer() dial.Dialer {
	if n.ExpectsProxy {
		return dial.Dialer{Proxy: 2}
	}
	return dial.Dialer{}
}

func (n NodeSurvey) acceptsAnonymous(ctx context.Context) bool {
	client, err := probe.Login{Dialer: n.dialer(), ClientID: probeName()}.Open(ctx, n.Address)
	if err != nil {
		return false
	}
	client.Close()
	return true
}

func surveyOf(address string, err error) NodeSurvey {
	_, mismatch := errors.AsType[*probe.ProxyMismatch](err)
	_, drains := errors.AsType[balancer.Draining](err)
	switch {
	case err == nil, drains:
		return NodeSurvey{Address: address, ExpectsProxy: true}
	case mismatch:
		return NodeSurvey{Address: address}
	}
	return NodeSurvey{Address: address, Failure: cause(err)}
}

// SurveyDelivery runs the delivery check once, without a login. The nodes must agree about the PROXY protocol.
func SurveyDelivery(ctx context.Context, nodes []NodeSurvey, topic string) *delivery.Result {
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	var endpoints []balancer.Endpoint
	for _, n := range nodes {
		endpoints = append(endpoints, balancer.Endpoint{Addr: n.Address})
	}
	return checkOnce(ctx, "emqx", endpoints, delivery.Account{Topic: topic}, nodes[0].dialer())
}

func checkOnce(ctx context.Context, upstream string, endpoints []balancer.Endpoint, account delivery.Account, dialer dial.Dialer) *delivery.Result {
	check := delivery.New(delivery.Options{Upstream: upstream, ClientID: "mqedge-probe-doctor-delivery", Log: slog.New(slog.DiscardHandler)})
	check.Configure(delivery.Config{
		Account: account, Dialer: dialer, Policy: delivery.Report, Known: func() []balancer.Endpoint { return endpoints },
		Pool: balancer.New(upstream, balancer.Options{}),
	})
	return check.Once(ctx)
}

func probeName() string { return "mqedge-probe-doctor-" + strings.ToLower(rand.Text()[:6]) }

package doctor

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/balancer/probe"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/proxy/dial"
)

// takeoverTimeout allows for the four logins of [SurveyGrace].
const takeoverTimeout = 4 * askTimeout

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

// SurveyGrace reports whether a node hands a clean session over only with a grace, as EMQX 6 does. One such node decides. Otherwise the error
// says why a node could not be tested.
func SurveyGrace(ctx context.Context, nodes []NodeSurvey) (needed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, takeoverTimeout)
	defer cancel()
	needs, failures := make([]bool, len(nodes)), make([]error, len(nodes))
	var tests sync.WaitGroup
	for i, n := range nodes {
		tests.Go(func() { needs[i], failures[i] = n.needsGrace(ctx) })
	}
	tests.Wait()
	if slices.Contains(needs, true) {
		return true, nil
	}
	return false, cmp.Or(failures...)
}

// needsGrace takes sessions over within one node, so that the state of the cluster does not matter.
func (n NodeSurvey) needsGrace(ctx context.Context) (bool, error) {
	for _, expiry := range []uint32{0, 1} {
		survives, err := probe.Login{Dialer: n.dialer(), ClientID: probeName()}.SurvivesTakeover(ctx, n.Address, expiry)
		if err != nil {
			return false, fmt.Errorf("%s: %w", n.Address, err)
		}
		if survives {
			return expiry > 0, nil
		}
	}
	return false, fmt.Errorf("%s hands no session over", n.Address)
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

package survey

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	// takeoverTimeout allows for the four logins with which [Port.needsGrace] tests a node.
	takeoverTimeout = 4 * AskTimeout
	// handoverExpiry is the lifetime in seconds of the session that [askSessions] hands from one node to another.
	handoverExpiry = 5
	// handoverTries allows for a node that learns of a new session a moment late.
	handoverTries = 3
)

// target is an endpoint to ask.
type target struct {
	Address   string
	Upstream  *configs.Upstream // It says how the endpoint is reached. With nil, the survey finds out whether it needs a PROXY header.
	WebSocket bool
	Login     Login
}

// Port is what a node has shown at one of its ports, before an edge uses it.
type Port struct {
	Address      string
	Failure      string // Why it does not respond as an MQTT broker, or "".
	IsBroker     bool   // It has responded in MQTT. Without a Failure, false means that its host allowed no further question.
	IsOther      bool   // It has responded in another protocol.
	ExpectsProxy bool
	NeedsLogin   bool   // It is not known to accept the login of the survey, which may be anonymous.
	LoginFailure string // Why NeedsLogin is set.
	Node         string // The name of its node, or "" if that is not known.

	access         probe.Login // Without a client id.
	lacksWebSocket bool        // It was expected to have MQTT over WebSocket, which has failed.
}

// AskNodes asks each node whether it expects the PROXY protocol. It is [askTargets] for nodes without a configuration.
func AskNodes(ctx context.Context, addresses []string, login Login) []Port {
	var targets []target
	for _, address := range addresses {
		targets = append(targets, target{Address: address, Login: login})
	}
	return askTargets(ctx, targets)
}

// askTargets asks each target whether it is a broker, and whether it accepts its login. This call and all later questions to its results
// together make at most one failing login at each host with each login. The first question is anonymous, so that other servers do not get
// the password. EMQX does not count it as a login.
func askTargets(ctx context.Context, targets []target) []Port {
	anonymous := new(probe.Gate)
	gates := map[Login]*probe.Gate{{}: anonymous}
	all := make([]Port, len(targets))
	for i, t := range targets {
		if gates[t.Login] == nil {
			gates[t.Login] = new(probe.Gate)
		}
		access := probe.Login{Username: t.Login.Username, Password: t.Login.password, Gate: gates[t.Login], WebSocket: t.WebSocket}
		all[i] = Port{Address: t.Address, access: access}
	}
	// The logins come last, because a host gets no further CONNECT once one of them has failed.
	askEach(ctx, all, AskTimeout, func(ctx context.Context, i int) { all[i].identify(ctx, targets[i].Upstream, anonymous) })
	tryPasswords(ctx, targets, all)
	askEach(ctx, all, AskTimeout, func(ctx context.Context, i int) {
		if targets[i].Login.IsAnonymous() {
			all[i].tryLogin(ctx)
		}
	})
	askEach(ctx, all, AskTimeout, func(ctx context.Context, i int) { all[i].explainMissingWebSocket(ctx, anonymous) })
	return all
}

// tryPasswords logs in at one port after the other. The nodes of a cluster share their users, so the first refusal ends all logins in its
// upstream. Another upstream may be another cluster.
func tryPasswords(ctx context.Context, targets []target, ports []Port) {
	refusals := make(map[*configs.Upstream]string)
	for i, t := range targets {
		if t.Login.IsAnonymous() || refusals[t.Upstream] != "" {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, AskTimeout)
		ports[i].tryLogin(ctx)
		cancel()
		if ports[i].NeedsLogin {
			refusals[t.Upstream] = t.Address + ": " + ports[i].LoginFailure
		}
	}
	for i, t := range targets {
		if refusal := refusals[t.Upstream]; refusal != "" {
			ports[i].NeedsLogin, ports[i].LoginFailure = true, refusal
		}
	}
}

// askEach calls ask with the index of each node. The ports of a host take turns, so that none spends its time waiting at the gate.
func askEach(ctx context.Context, nodes []Port, timeout time.Duration, ask func(ctx context.Context, i int)) {
	byHost := make(map[string][]int)
	for i, n := range nodes {
		byHost[n.host()] = append(byHost[n.host()], i)
	}
	var hosts sync.WaitGroup
	for _, indices := range byHost {
		hosts.Go(func() {
			for _, i := range indices {
				ctx, cancel := context.WithTimeout(ctx, timeout)
				ask(ctx, i)
				cancel()
			}
		})
	}
	hosts.Wait()
}

func (n *Port) host() string {
	host, _, _ := net.SplitHostPort(n.Address)
	return host
}

// login returns a login with a new client id.
func (n *Port) login() probe.Login {
	login := n.access
	login.ClientID = NewClientID()
	return login
}

// identify finds out how the node is reached, and whether it is a broker. Behind a WebSocket, only the login shows the latter.
func (n *Port) identify(ctx context.Context, configured *configs.Upstream, anonymous *probe.Gate) {
	dialer, err := dial.Dialer{Proxy: 2}, error(nil)
	if configured != nil {
		dialer, err = NewDialer("", configured)
	}
	identity := probe.Unidentified
	if err == nil && !n.access.WebSocket {
		identity, err = probe.MQTT{Dialer: dialer, Gate: anonymous}.Identify(ctx, n.Address)
	}
	if _, mismatch := errors.AsType[*probe.ProxyMismatch](err); mismatch && configured == nil {
		dialer, err = dial.Dialer{}, nil
	}
	n.IsOther = identity == probe.OtherServer
	if err != nil {
		n.Failure = Cause(err)
		return
	}
	n.IsBroker = identity == probe.Broker
	n.ExpectsProxy = dialer.Proxy != 0
	n.access.Dialer = dialer
}

func (n *Port) tryLogin(ctx context.Context) {
	if n.Failure != "" {
		return
	}
	client, err := n.login().Open(ctx, n.Address)
	if err == nil {
		client.Close()
		n.IsBroker = true
		return
	}
	if n.access.WebSocket {
		// A broker has agreed to the subprotocol mqtt before the gate can hold the login back.
		n.IsBroker = errors.Is(err, probe.ErrRefused) || errors.Is(err, probe.ErrSpared)
		if !n.IsBroker {
			n.Failure = Cause(err)
			n.lacksWebSocket = !dial.IsTimeout(err) // A slow login says nothing about the protocol.
			return
		}
	}
	n.NeedsLogin, n.LoginFailure = true, err.Error()
}

// explainMissingWebSocket finds out whether such a port responds in another way, as with TLS, plain MQTT or only HTTP.
func (n *Port) explainMissingWebSocket(ctx context.Context, anonymous *probe.Gate) {
	if n.lacksWebSocket {
		identity, _ := probe.MQTT{Dialer: n.access.Dialer, Gate: anonymous}.Identify(ctx, n.Address)
		n.IsOther = identity != probe.Unidentified
	}
}

// askDelivery runs the delivery check once. The nodes must be of one survey, and be reached in the same way.
func askDelivery(ctx context.Context, nodes []Port, topic string) *delivery.Result {
	ctx, cancel := context.WithTimeout(ctx, DeliveryTimeout)
	defer cancel()
	var endpoints []balancer.Endpoint
	for _, n := range nodes {
		endpoints = append(endpoints, balancer.Endpoint{Addr: n.Address, Node: n.Node})
	}
	access := nodes[0].access
	account := delivery.Account{Username: access.Username, Password: access.Password, Topic: topic, WebSocket: access.WebSocket}
	return CheckOnce(ctx, "emqx", endpoints, delivery.Config{Account: account, Dialer: access.Dialer, Gate: access.Gate})
}

// askSessions reports whether each node takes over a session of the first one. Bridged brokers deliver each other's messages, but do not
// do that. One such node decides. Otherwise the error says why a node could not be tested. The nodes are as for [askDelivery].
func askSessions(ctx context.Context, nodes []Port) (shared bool, err error) {
	for _, n := range nodes[1:] {
		takes, failure := n.takesOverFrom(ctx, nodes[0].Address)
		if failure == nil && !takes {
			return false, nil
		}
		err = cmp.Or(err, failure)
	}
	return err == nil, err
}

func (n *Port) takesOverFrom(ctx context.Context, address string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, takeoverTimeout)
	defer cancel()
	for range handoverTries {
		if survives, err := n.login().SurvivesTakeover(ctx, address, n.Address, handoverExpiry); survives || err != nil {
			return survives, err
		}
	}
	return false, nil
}

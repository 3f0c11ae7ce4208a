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
	// takeoverTimeout limits one test of a node's sessions. It allows for two takeovers, of two logins each.
	takeoverTimeout = 4 * AskTimeout
	// takeoverExpiry is the expiry in seconds of the test session in [testSharedSessions].
	takeoverExpiry = 5
	// takeoverTries allows for a node that learns of a new session a moment late.
	takeoverTries = 3
)

// target is an endpoint to probe.
type target struct {
	Address   string
	Upstream  *configs.Upstream // It says how the endpoint is reached. With nil, the survey finds out whether it needs a PROXY header.
	WebSocket bool
	Login     Login
}

// Port is the result of probing one port of a node. The outcomes are:
//
//   - IsBroker: it has responded in MQTT.
//   - Failure: it is unreachable or, with IsOther, responds in another protocol.
//   - Neither: its probe was skipped after a failed login.
type Port struct {
	Address      string
	Failure      string // Why it does not respond as an MQTT broker, or "".
	IsBroker     bool
	IsOther      bool
	ExpectsProxy bool
	NeedsLogin   bool   // It may need other credentials: the survey's login, which may be anonymous, has failed or was skipped.
	LoginFailure string // Why NeedsLogin is set.
	Node         string // The name of its node, or "" if that is not known.

	loginTemplate  probe.Login // The credentials and how to connect. [Port.newLogin] adds a client id.
	lacksWebSocket bool        // It was expected to have MQTT over WebSocket, which has failed.
}

// AskNodes is [probeTargets] for nodes without a configuration. It also finds out whether each expects the PROXY protocol.
func AskNodes(ctx context.Context, addresses []string, login Login) []Port {
	var targets []target
	for _, address := range addresses {
		targets = append(targets, target{Address: address, Login: login})
	}
	return probeTargets(ctx, targets)
}

// probeTargets has two steps. [Port.identify] finds out whether a target is a broker, with an anonymous CONNECT that reveals no password
// and that EMQX does not count as a login. [Port.tryLogin] then really logs in, with the target's credentials or anonymously.
//
// A broker or fail2ban may ban our address after a few failed logins. So each set of credentials has a [probe.Gate], which skips further
// CONNECTs with them at a host once a login has failed there. Later probes of the returned ports use the same gates.
func probeTargets(ctx context.Context, targets []target) []Port {
	anonymous := new(probe.Gate)
	gates := map[Login]*probe.Gate{{}: anonymous}
	all := make([]Port, len(targets))
	for i, t := range targets {
		if gates[t.Login] == nil {
			gates[t.Login] = new(probe.Gate)
		}
		template := probe.Login{Username: t.Login.Username, Password: t.Login.password, Gate: gates[t.Login], WebSocket: t.WebSocket}
		all[i] = Port{Address: t.Address, loginTemplate: template}
	}
	// Identify all ports first. After a refused anonymous login, the gate would skip that probe at the host's other ports.
	probeEach(ctx, all, AskTimeout, func(ctx context.Context, i int) { all[i].identify(ctx, targets[i].Upstream, anonymous) })
	// Passwords are tried at one port at a time, and anonymous logins at all hosts at once.
	tryPasswords(ctx, targets, all)
	probeEach(ctx, all, AskTimeout, func(ctx context.Context, i int) {
		if targets[i].Login.IsAnonymous() {
			all[i].tryLogin(ctx)
		}
	})
	probeEach(ctx, all, AskTimeout, func(ctx context.Context, i int) { all[i].explainMissingWebSocket(ctx, anonymous) })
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

// probeEach calls run with the index of each port. Hosts are probed concurrently, but the ports of a host one after the other, so that none
// uses up its timeout while it waits for the host's [probe.Gate].
func probeEach(ctx context.Context, ports []Port, timeout time.Duration, run func(ctx context.Context, i int)) {
	byHost := make(map[string][]int)
	for i, p := range ports {
		byHost[p.host()] = append(byHost[p.host()], i)
	}
	var hosts sync.WaitGroup
	for _, indices := range byHost {
		hosts.Go(func() {
			for _, i := range indices {
				ctx, cancel := context.WithTimeout(ctx, timeout)
				run(ctx, i)
				cancel()
			}
		})
	}
	hosts.Wait()
}

func (p *Port) host() string {
	host, _, _ := net.SplitHostPort(p.Address)
	return host
}

// newLogin returns a login with a new client id.
func (p *Port) newLogin() probe.Login {
	login := p.loginTemplate
	login.ClientID = NewClientID()
	return login
}

// identify finds out how the port is reached, and whether it is a broker. For a WebSocket port, only tryLogin shows the latter.
// Without a configured upstream, it starts with a PROXY header.
func (p *Port) identify(ctx context.Context, configured *configs.Upstream, anonymous *probe.Gate) {
	const proxyProtocolV2 = 2
	dialer, err := dial.Dialer{Proxy: proxyProtocolV2}, error(nil)
	if configured != nil {
		dialer, err = NewDialer("", configured)
	}
	identity := probe.Unidentified
	if err == nil && !p.loginTemplate.WebSocket {
		identity, err = probe.MQTT{Dialer: dialer, Gate: anonymous}.Identify(ctx, p.Address)
	}
	if _, mismatch := errors.AsType[*probe.ProxyMismatch](err); mismatch && configured == nil {
		dialer, err = dial.Dialer{}, nil // Identify has retried without the header, and its identity is valid.
	}
	p.IsOther = identity == probe.OtherServer
	if err != nil {
		p.Failure = Cause(err)
		return
	}
	p.IsBroker = identity == probe.Broker
	p.ExpectsProxy = dialer.Proxy != 0
	p.loginTemplate.Dialer = dialer
}

func (p *Port) tryLogin(ctx context.Context) {
	if p.Failure != "" {
		return
	}
	client, err := p.newLogin().Open(ctx, p.Address)
	if err == nil {
		client.Close()
		p.IsBroker = true
		return
	}
	if p.loginTemplate.WebSocket {
		// A refused login and a skipped one (ErrSpared) both come after the server has agreed to the WebSocket subprotocol mqtt.
		p.IsBroker = errors.Is(err, probe.ErrRefused) || errors.Is(err, probe.ErrSpared)
		if !p.IsBroker {
			p.Failure = Cause(err)
			p.lacksWebSocket = !dial.IsTimeout(err) // A slow login says nothing about the protocol.
			return
		}
	}
	p.NeedsLogin, p.LoginFailure = true, err.Error()
}

// explainMissingWebSocket sets IsOther if MQTT over WebSocket has failed at a port that responds otherwise, as in TLS, plain MQTT or HTTP.
func (p *Port) explainMissingWebSocket(ctx context.Context, anonymous *probe.Gate) {
	if p.lacksWebSocket {
		identity, _ := probe.MQTT{Dialer: p.loginTemplate.Dialer, Gate: anonymous}.Identify(ctx, p.Address)
		p.IsOther = identity != probe.Unidentified
	}
}

// runDeliveryCheck runs the delivery check once. The nodes must come from one call of [probeTargets], and be reached in the same way.
func runDeliveryCheck(ctx context.Context, nodes []Port, topic string) *delivery.Result {
	ctx, cancel := context.WithTimeout(ctx, DeliveryTimeout)
	defer cancel()
	var endpoints []balancer.Endpoint
	for _, n := range nodes {
		endpoints = append(endpoints, balancer.Endpoint{Addr: n.Address, Node: n.Node})
	}
	login := nodes[0].loginTemplate
	account := delivery.Account{Username: login.Username, Password: login.Password, Topic: topic, WebSocket: login.WebSocket}
	return CheckOnce(ctx, "emqx", endpoints, delivery.Config{Account: account, Dialer: login.Dialer, Gate: login.Gate})
}

// testSharedSessions reports whether each node takes over a session from the first one. That tells a cluster from bridged brokers, which
// also deliver each other's messages. If any node does not take the session over, the result is false without an error. Otherwise an error
// says why a node could not be tested. The nodes are as for [runDeliveryCheck].
func testSharedSessions(ctx context.Context, nodes []Port) (shared bool, err error) {
	for _, n := range nodes[1:] {
		takes, failure := n.takesOverFrom(ctx, nodes[0].Address)
		if failure == nil && !takes {
			return false, nil
		}
		err = cmp.Or(err, failure)
	}
	return err == nil, err
}

func (p *Port) takesOverFrom(ctx context.Context, address string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, takeoverTimeout)
	defer cancel()
	for range takeoverTries {
		if survives, err := p.newLogin().SurvivesTakeover(ctx, address, p.Address, takeoverExpiry); survives || err != nil {
			return survives, err
		}
	}
	return false, nil
}

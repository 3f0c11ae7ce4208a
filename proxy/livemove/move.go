// Package livemove moves a connected MQTT client to another endpoint. A [Move] reaches that endpoint while the client is still relayed, and
// then takes the pair apart. Its driver runs the state machine of package takeover in the relay's event loop, and joins the client with the
// endpoint that has its session in the end.
//
// The package does not decide when a client moves. It knows the client's connection only through [Options].
package livemove

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/takeover"
	"github.com/mqedge/mqedge/proxy/translate"
	"github.com/mqedge/mqedge/proxy/ws"
)

const (
	// dialTimeout limits each attempt to reach an endpoint, with TLS and the WebSocket upgrade.
	dialTimeout = 5 * time.Second
	// defaultStageTimeout is how long each stage of the driver may take. The state machine gets up to three such periods.
	defaultStageTimeout = 3 * time.Second
)

// cost is what a move is charged. A new connection has three descriptors for a moment. The buffers of streams are charged as they grow.
func cost() budget.Amount { return budget.Amount{Memory: 64 << 10, Files: 3} }

// Options describe the connection that is to move. The functions may be called in an event loop, and must not block.
type Options struct {
	Relay        *relay.Relay
	Counters     *relay.Counters
	StageTimeout time.Duration // 0 means the default.

	Pair       relay.Pair     // Its follower must be a [Follower].
	From       balancer.Lease // A copy of the lease of the present endpoint.
	Login      reach.Login    // Where to search. The move adds what the endpoint gets before CONNECT.
	CommonName string         // As for [Follow].

	// If the move costs the client its connection, the client gets FinalPacket, and Done gets Reason.
	Reason      relay.Reason
	FinalPacket []byte

	// Replace makes next the endpoint of the connection, and returns the previous one. The counts are the bytes of all endpoints before next.
	Replace func(next reach.Endpoint, sent, received uint64) (previous reach.Endpoint)
	// Done is called if the connection ends, during the move or afterwards, as by [relay.Relay.Add].
	Done func(relay.Result)
	// Finished is called once, with the pair that replaces the move. That is nil if the connection has ended.
	Finished func(served.MoveResult, relay.Pair)
}

// Move is one attempt to move a client. It stands in for the connection's pair meanwhile.
type Move struct {
	options    Options
	follower   *Follower
	translator *translate.Translator // nil for most clients
	local      bool                  // A dial has failed for lack of a resource of this host.

	ctx    context.Context // for dials
	cancel context.CancelFunc

	mu                   sync.Mutex
	pair                 relay.Pair         // nil while the driver has the sockets
	pending              []func(relay.Pair) // closes for the next pair
	aborted              relay.Reason       // The reason of the first call of Close while there is no pair.
	fromClient, toClient uint64             // when the pair was taken apart
}

// New returns a move whose Run must be called, or nil and the reason why the client stays.
func New(o Options) (*Move, string) {
	_, follower := Unwrap(relay.FollowerOf(o.Pair))
	if follower == nil {
		return nil, served.NotEnabled
	}
	o.StageTimeout = cmp.Or(o.StageTimeout, defaultStageTimeout)
	m := &Move{options: o, follower: follower, translator: TranslatorOf(relay.FollowerOf(o.Pair)), pair: o.Pair}
	login, opening := &m.options.Login, follower.opening.Value()
	opening.Header.Source = login.From
	if opening.OwnName {
		opening.Header.TLS.CommonName = o.CommonName
	}
	if opening.WebSocket != (ws.Request{}) {
		login.Upgrade = opening.WebSocket
	}
	login.Caller, login.Search.Unfit = m, []balancer.NodeID{o.From.ID()}
	var err error
	if login.Header, err = login.Dialer.AppendHeader(nil, &opening); err != nil {
		return nil, takeover.Unreachable.String()
	}
	if !o.Relay.Budget().Take(budget.Backlog, cost()) {
		return nil, served.LocalLimit
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m, ""
}

// Run blocks while it dials. The move may continue in the event loop after Run has returned.
func (m *Move) Run() {
	var failure string
	switch next, _, err := m.options.Login.Run(); {
	case err == nil:
		failure = m.split(&next)
	case m.ctx.Err() != nil:
		failure = served.Busy
	case m.local, dial.IsLocal(err):
		failure = served.LocalLimit
	case errors.Is(err, balancer.ErrNoEndpoint):
		failure = served.NoEndpoint
	default:
		failure = takeover.Unreachable.String()
	}
	if failure != "" {
		m.finish(served.MoveResult{Reason: failure}, m.pair)
	}
}

// Open implements [reach.Caller].
func (m *Move) Open(d *dial.Dialer, addr string, header []byte) (dial.Conn, []byte, error) {
	deadline := time.Now().Add(dialTimeout)
	ctx, cancel := context.WithDeadline(m.ctx, deadline)
	defer cancel()
	c, err := d.DialFor(ctx, m.options.Relay, addr, header)
	if m.local = dial.IsLocal(err); err != nil {
		return dial.Conn{}, nil, err
	}
	c.SetDeadline(deadline)
	return *c, nil, nil
}

// Canceled implements [reach.Caller].
func (m *Move) Canceled() bool { return m.local || m.ctx.Err() != nil }

// split takes the pair apart and starts the driver. If it cannot, it closes next and returns the reason.
func (m *Move) split(next *reach.Endpoint) (failure string) {
	pair := m.takePair()
	res := m.options.Relay.Detach([]relay.Pair{pair})[0]
	if d := res.Detached; d != nil {
		if startDriver(m, d, next) {
			return ""
		}
		d.Resume()
	}
	m.setPair(pair)
	next.Conn.Close()
	next.Release()
	if res.Stays == relay.StaysTLS {
		return served.Unsupported
	}
	return served.Busy
}

// takePair makes all closes wait for the next pair.
func (m *Move) takePair() (pair relay.Pair) {
	m.mu.Lock()
	defer m.mu.Unlock()
	pair, m.pair = m.pair, nil
	m.fromClient, m.toClient = pair.Bytes()
	return pair
}

// setPair applies the closes that have waited.
func (m *Move) setPair(pair relay.Pair) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, apply := range m.pending {
		apply(pair)
	}
	m.pair, m.pending = pair, nil
}

// finish ends the attempt. pair is nil if the connection has ended.
func (m *Move) finish(result served.MoveResult, pair relay.Pair) {
	m.cancel()
	if pair != nil {
		m.setPair(pair)
	}
	m.options.Relay.Budget().Release(budget.Backlog, cost())
	m.options.Finished(result, pair)
}

// Bytes implements [relay.Pair].
func (m *Move) Bytes() (fromClient, toClient uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pair != nil {
		return m.pair.Bytes()
	}
	return m.fromClient, m.toClient
}

// Close implements [relay.Pair]. The driver sees it within a tick, and continues as if the client had closed.
func (m *Move) Close(why relay.Reason) {
	m.close(func(p relay.Pair) { p.Close(why) }, why)
}

// CloseGracefully implements [relay.Pair]. It lets the driver finish first, which takes a limited time.
func (m *Move) CloseGracefully(why relay.Reason, final []byte, maxWait time.Duration) {
	m.close(func(p relay.Pair) { p.CloseGracefully(why, final, maxWait) }, "")
}

func (m *Move) close(apply func(relay.Pair), abort relay.Reason) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pair != nil {
		m.cancel()
		apply(m.pair)
		return
	}
	m.pending = append(m.pending, apply)
	if m.aborted == "" {
		m.aborted = abort
	}
}

// abortReason returns the reason of Close, or "".
func (m *Move) abortReason() relay.Reason {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.aborted
}

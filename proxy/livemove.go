package proxy

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/takeover"
	"github.com/mqedge/mqedge/proxy/ws"
)

// A live move has two parts. This file has the first: it reaches another endpoint while the client is still relayed, and then takes the
// pair apart. In the second, a [cutover] runs the state machine of package takeover in the relay's event loop.

// moveDialTimeout limits each attempt of a live move to reach an endpoint, with TLS and the WebSocket upgrade.
const moveDialTimeout = 5 * time.Second

// moveCost is what a live move is charged. A new connection has three descriptors for a moment. The buffers of streams are charged as they grow.
func moveCost() budget.Amount { return budget.Amount{Memory: 64 << 10, Files: 3} }

// liveMove is one attempt to move a client. It is the pair of the connection meanwhile.
type liveMove struct {
	conn    *conn
	movable *movable
	reason  string // for the access log, if the attempt ends the connection
	report  func(served.MoveResult)

	from  balancer.Lease // a copy, only to be read
	login reach.Login
	local bool // A dial has failed for lack of a resource of this host.

	ctx    context.Context // for dials
	cancel context.CancelFunc

	mu                   sync.Mutex
	pair                 relay.Pair         // nil while the cutover has the sockets
	pending              []func(relay.Pair) // closes for the next pair
	aborted              relay.Reason       // The reason of the first call of Close while there is no pair.
	fromClient, toClient uint64             // when the pair was taken apart
}

func (c servedConn) Move(why string, done func(served.MoveResult)) {
	m, obstacle := c.beginMove(why, done)
	if m == nil {
		done(served.MoveResult{Reason: obstacle})
		return
	}
	go m.run()
}

// beginMove returns the attempt, or nil and why there is none.
func (c *conn) beginMove(why string, done func(served.MoveResult)) (*liveMove, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if obstacle := c.obstacle(); obstacle != "" {
		return nil, obstacle
	}
	kept, ok := relay.FollowerOf(c.pair).(*movable)
	route := c.liveRoute()
	if !ok || route == nil {
		return nil, served.NotEnabled
	}
	o := kept.opening.Value()
	o.Header.Source = c.from()
	if o.OwnName {
		o.Header.TLS.CommonName = c.commonName()
	}
	header, err := route.Dialer.AppendHeader(nil, &o)
	if err != nil {
		return nil, takeover.Unreachable.String()
	}
	if !c.listener.relay.Budget().Take(budget.Backlog, moveCost()) {
		return nil, served.LocalLimit
	}
	m := &liveMove{
		conn: c, movable: kept, reason: why, report: done, pair: c.pair, from: c.lease, login: c.login(route),
	}
	m.login.Caller, m.login.Header, m.login.From, m.login.Search.Unfit = m, header, c.from(), []balancer.NodeID{c.lease.ID()}
	if o.WebSocket != (ws.Request{}) {
		m.login.Upgrade = o.WebSocket
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	c.pair = m
	return m, ""
}

// AppendProxyHeader implements [dial.Header].
func (o *Opening) AppendProxyHeader(dst []byte, version byte) ([]byte, error) {
	return o.Header.Append(dst, version)
}

func (m *liveMove) run() {
	var failure string
	switch next, _, err := m.login.Run(); {
	case err == nil:
		failure = m.split(&next)
	case m.ctx.Err() != nil:
		failure = served.Busy
	case m.local:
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
func (m *liveMove) Open(d *dial.Dialer, addr string, header []byte) (dial.Conn, []byte, error) {
	deadline := time.Now().Add(moveDialTimeout)
	ctx, cancel := context.WithDeadline(m.ctx, deadline)
	defer cancel()
	c, err := d.DialFor(ctx, m.conn.listener.relay, addr, header)
	if m.local = dial.IsLocal(err); err != nil {
		return dial.Conn{}, nil, err
	}
	c.SetDeadline(deadline)
	return *c, nil, nil
}

// Canceled implements [reach.Caller].
func (m *liveMove) Canceled() bool { return m.local || m.ctx.Err() != nil }

// split takes the pair apart and starts the cutover. If it cannot, it closes next and returns the reason.
func (m *liveMove) split(next *reach.Endpoint) (failure string) {
	pair := m.takePair()
	res := m.conn.listener.relay.Detach([]relay.Pair{pair})[0]
	if d := res.Detached; d != nil {
		if startCutover(m, d, next) {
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
func (m *liveMove) takePair() (pair relay.Pair) {
	m.mu.Lock()
	defer m.mu.Unlock()
	pair, m.pair = m.pair, nil
	m.fromClient, m.toClient = pair.Bytes()
	return pair
}

// setPair applies the closes that have waited.
func (m *liveMove) setPair(pair relay.Pair) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, apply := range m.pending {
		apply(pair)
	}
	m.pair, m.pending = pair, nil
}

// finish ends the attempt. pair is nil if the connection has ended.
func (m *liveMove) finish(result served.MoveResult, pair relay.Pair) {
	c := m.conn
	m.cancel()
	if pair != nil {
		c.mu.Lock()
		m.setPair(pair)
		c.pair = pair
		c.mu.Unlock()
	}
	c.listener.relay.Budget().Release(budget.Backlog, moveCost())
	m.report(result)
}

// replaceEndpoint makes next the endpoint of the connection, and returns what belongs to the previous one. sent and received are the bytes
// of all endpoints before next.
func (c *conn) replaceEndpoint(next reach.Endpoint, sent, received uint64) (previous reach.Endpoint) {
	x := c.ensureExtra()
	a := accesslog.Attempt{
		Addr: c.lease.Addr(), Name: c.lease.Name(), ConnectTime: c.connectTime.duration(),
		BytesSent: uint64(c.sent) + sent, BytesReceived: uint64(c.answered) + received,
	}
	for _, earlier := range x.failedAttempts() {
		a.BytesSent -= earlier.BytesSent
		a.BytesReceived -= earlier.BytesReceived
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	x.addFailed(a)
	previous = reach.Endpoint{Lease: c.lease, Source: x.source}
	c.lease, x.source, c.connectTime = next.Lease, next.Source, microsOf(next.ConnectTime)
	return previous
}

// Bytes implements [relay.Pair].
func (m *liveMove) Bytes() (fromClient, toClient uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pair != nil {
		return m.pair.Bytes()
	}
	return m.fromClient, m.toClient
}

// Close implements [relay.Pair]. A cutover sees it within a tick, and continues as if the client had closed.
func (m *liveMove) Close(why relay.Reason) {
	m.close(func(p relay.Pair) { p.Close(why) }, why)
}

// CloseGracefully implements [relay.Pair]. It lets a cutover finish first, which takes a limited time.
func (m *liveMove) CloseGracefully(why relay.Reason, final []byte, maxWait time.Duration) {
	m.close(func(p relay.Pair) { p.CloseGracefully(why, final, maxWait) }, "")
}

func (m *liveMove) close(apply func(relay.Pair), abort relay.Reason) {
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
func (m *liveMove) abortReason() relay.Reason {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.aborted
}

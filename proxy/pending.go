package proxy

import (
	"cmp"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// pendingPair stands in for the pair of a connection that is being set up, so that it can be closed like any other. It implements
// [relay.Pair]. It is also the [reach.Caller] of the setup, because a close ends the search for an endpoint.
type pendingPair struct {
	relay *relay.Relay
	tcp   *relay.Conn

	mu      sync.Mutex
	reason  string // Why the connection is to end; "" if it is not.
	aborted bool   // It was ended at once.
}

// noPair is the pair of the connections that have ended without being served. Closing it has no effect.
var noPair = &pendingPair{reason: reason.Shutdown, aborted: true}

func (p *pendingPair) Bytes() (fromClient, toClient uint64) { return 0, 0 }

// Close ends all waits of the setup.
func (p *pendingPair) Close(why relay.Reason) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.aborted {
		p.reason, p.aborted = cmp.Or(p.reason, string(why)), true
		p.tcp.Abort()
	}
}

// CloseGracefully lets the setup continue until it can tell the client.
func (p *pendingPair) CloseGracefully(why relay.Reason, _ []byte, _ time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reason = cmp.Or(p.reason, string(why))
}

func (p *pendingPair) Open(d *dial.Dialer, addr string, header []byte) (dial.Conn, []byte, error) {
	return d.Open(p.relay, p.tcp, addr, header)
}

func (p *pendingPair) Canceled() bool {
	why, _ := p.state()
	return why != ""
}

func (p *pendingPair) state() (why string, aborted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.reason, p.aborted
}

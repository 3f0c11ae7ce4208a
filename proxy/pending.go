package proxy

import (
	"cmp"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// pendingPair implements [relay.Pair] for a connection that is still in its [setup], so that other goroutines can close it like a relayed
// connection. It also implements [reach.Caller], because a close must cancel the search for an endpoint.
type pendingPair struct {
	relay *relay.Relay
	tcp   *relay.Conn

	mu      sync.Mutex
	reason  string // The reason of the first Close or CloseGracefully; "" before that.
	aborted bool   // Close was called.
}

// noPair is the pair of the connections that have ended without being served. Closing it has no effect.
var noPair = &pendingPair{reason: reason.Shutdown, aborted: true}

func (p *pendingPair) Bytes() (fromClient, toClient uint64) { return 0, 0 }

// Close aborts the socket, which makes every blocking call of the setup fail.
func (p *pendingPair) Close(why relay.Reason) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.aborted {
		p.reason, p.aborted = cmp.Or(p.reason, string(why)), true
		p.tcp.Abort()
	}
}

// CloseGracefully only records the reason. The setup continues until it can send the client a refusal.
func (p *pendingPair) CloseGracefully(why relay.Reason, _ []byte, _ time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reason = cmp.Or(p.reason, string(why))
}

func (p *pendingPair) Open(d *dial.Dialer, addr string, header []byte) (dial.Conn, []byte, error) {
	return d.Open(p.relay, p.tcp, addr, header)
}

func (p *pendingPair) Canceled() bool {
	why, _ := p.requestedClose()
	return why != ""
}

func (p *pendingPair) requestedClose() (why string, aborted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.reason, p.aborted
}

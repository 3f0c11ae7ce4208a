package proxy

import (
	"context"
	"iter"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/reason"
)

// When a process stops, EMQX needs its hooks until the last client is gone. So there are two kinds of connections, whatever
// listener they have: callers, which are or may become gRPC connections, and clients, which are all others.

// pollInterval is the interval of checks while the end of a process waits for connections.
const pollInterval = 20 * time.Millisecond

// Split returns the listeners that are only for gRPC, and the others.
func Split(listeners []*Listener) (calls, others []*Listener) {
	return split(listeners, func(s *Settings) bool { return s.Protocol.properties().calls })
}

// KeepCalls makes the listeners that can have gRPC connections refuse all others from now on. It returns them, and the rest.
func KeepCalls(listeners []*Listener) (calls, others []*Listener) {
	calls, others = split(listeners, (*Settings).servesCalls)
	for _, l := range calls {
		l.onlyCalls.Store(true)
	}
	return calls, others
}

func split(listeners []*Listener, is func(*Settings) bool) (those, others []*Listener) {
	for _, l := range listeners {
		if is(l.settings.Load()) {
			those = append(those, l)
		} else {
			others = append(others, l)
		}
	}
	return those, others
}

// open records that the client's first message has come. It returns false if the listener is only open for calls, and the client makes none.
func (c *conn) open() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.listener.onlyCalls.Load() && !c.client.protocol().calls {
		return false
	}
	c.phase = phaseOpened
	return true
}

func (c *conn) isClient() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.mayCall()
}

func (c *conn) isCaller() bool { return !c.isClient() }

// mayCall reports whether the connection is a caller. c.mu is held.
func (c *conn) mayCall() bool {
	undecided := c.phase < phaseOpened && c.listener.onlyCalls.Load() // it will make calls or be refused
	return c.client.protocol().calls || undecided
}

// Settle waits until all connections of the listeners are served or closed, or ctx ends. No more may be accepted. It
// is for clients that reached the old process during an upgrade.
func Settle(ctx context.Context, listeners []*Listener) {
	poll(ctx, func() bool { return isEmpty(connsOf(listeners, func(c *conn) bool { return !c.isServed() })) })
}

// Unserved counts the connections of the listeners that are still being set up.
func Unserved(listeners []*Listener) (n int) {
	for range connsOf(listeners, func(c *conn) bool { return !c.isServed() }) {
		n++
	}
	return n
}

// SpareResponses keeps a shutdown from cutting HTTP responses without a length before a time, however quickly it closes other clients.
// Event streams are not spared.
func SpareResponses(listeners []*Listener, until time.Time) {
	for _, l := range listeners {
		l.responsesUntil.Store(&until)
	}
}

// FinishDrain is the last step of closing clients over time, because the process ends. It closes the remaining clients and endless responses
// gracefully, with their minimum waits. Clients that are not served yet are closed without a packet. It does not wait.
func FinishDrain(listeners []*Listener) {
	for c := range connsOf(listeners, (*conn).isClient) {
		c.closeSoon(reason.Shutdown, 0)
		for _, response := range c.endlessResponses() {
			response.Close(reason.Shutdown, 0)
		}
	}
}

// HasClients reports whether the listeners have connections other than those of gRPC.
func HasClients(listeners []*Listener) bool { return !isEmpty(connsOf(listeners, (*conn).isClient)) }

// Callers counts the gRPC connections of the listeners.
func Callers(listeners []*Listener) (n int) {
	for range connsOf(listeners, (*conn).isCaller) {
		n++
	}
	return n
}

// HasDevices reports whether the listeners have clients that want to stay connected, with MQTT, TCP or WebSocket.
func HasDevices(listeners []*Listener) bool { return !isEmpty(connsOf(listeners, (*conn).isDevice)) }

func (c *conn) isDevice() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r, ok := c.pair.(*requests); ok {
		return r.Upgrade() != nil
	}
	p := c.client.protocol()
	return p.mqtt() || p.opaque
}

// AwaitClients returns true when no client is left, and false if ctx ends before that.
func AwaitClients(ctx context.Context, listeners []*Listener) bool {
	return poll(ctx, func() bool { return !HasClients(listeners) })
}

// CloseClients closes all clients at once, and returns how many there were.
func CloseClients(listeners []*Listener) (closed int) {
	for c := range connsOf(listeners, (*conn).isClient) {
		c.closeNow(reason.Shutdown)
		closed++
	}
	return closed
}

// DrainCalls closes each gRPC connection at the first moment without a call. No more may be accepted. A client that has just
// connected has a call to make, so connections in setup are served first, unless ctx ends. DrainCalls does not wait until all are
// closed.
func DrainCalls(ctx context.Context, listeners []*Listener) {
	poll(ctx, func() bool {
		waiting := false
		for c := range connsOf(listeners, (*conn).isCaller) {
			if c.isServed() {
				c.closeSoon(reason.Shutdown, 0)
			} else {
				waiting = true
			}
		}
		return !waiting
	})
	for c := range connsOf(listeners, (*conn).isCaller) {
		c.closeSoon(reason.Shutdown, 0)
	}
}

// EndIdle closes the HTTP connections that have no request in progress. Others end after their answer, except
// for those that were upgraded to another protocol.
func EndIdle(listeners []*Listener) {
	for c := range connsOf(listeners, nil) {
		c.mu.Lock()
		c.traffic().closeIfIdle(reason.Shutdown)
		c.mu.Unlock()
	}
}

// CloseAll closes the live connections of the listeners at once.
func CloseAll(listeners []*Listener, reason string) {
	for c := range connsOf(listeners, nil) {
		c.closeNow(reason)
	}
}

// connsOf returns the live connections of the listeners for which is returns true, or all if is is nil.
func connsOf(listeners []*Listener, is func(*conn) bool) iter.Seq[*conn] {
	return func(yield func(*conn) bool) {
		for _, l := range listeners {
			for c := range l.conns.each {
				if (is == nil || is(c)) && !yield(c) {
					return
				}
			}
		}
	}
}

func isEmpty(conns iter.Seq[*conn]) bool {
	for range conns {
		return false
	}
	return true
}

// poll returns true as soon as done does, and false if ctx ends before that.
func poll(ctx context.Context, done func() bool) bool {
	for !done() {
		if !beat.Sleep(ctx, pollInterval) {
			return false
		}
	}
	return true
}

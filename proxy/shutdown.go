package proxy

import (
	"context"
	"iter"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/reason"
)

// This file has the steps that package edge takes to end a process's connections, in a shutdown or after an upgrade.
//
// EMQX makes gRPC calls (hooks) through mqedge, and needs them until the last client is gone. So gRPC connections are closed last. In
// exported names, "Calls" and "Callers" mean gRPC connections, and "Clients" all others.

const pollInterval = 20 * time.Millisecond

// Split returns the listeners that are only for gRPC, and the others.
func Split(listeners []*Listener) (grpc, others []*Listener) {
	return partitionListeners(listeners, func(s *Settings) bool { return s.Protocol.properties().isGRPC })
}

// KeepCalls makes the listeners that can serve gRPC refuse all other protocols from now on. It returns those listeners, and the others.
func KeepCalls(listeners []*Listener) (grpc, others []*Listener) {
	grpc, others = partitionListeners(listeners, (*Settings).servesGRPC)
	for _, l := range grpc {
		l.onlyGRPC.Store(true)
	}
	return grpc, others
}

func partitionListeners(listeners []*Listener, match func(*Settings) bool) (matching, others []*Listener) {
	for _, l := range listeners {
		if match(l.settings.Load()) {
			matching = append(matching, l)
		} else {
			others = append(others, l)
		}
	}
	return matching, others
}

// markFirstMessage records that the connection's first message has arrived. It returns false if [KeepCalls] rules out its protocol.
func (c *conn) markFirstMessage() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.listener.onlyGRPC.Load() && !c.client.protocol().isGRPC {
		return false
	}
	c.phase = phaseFirstMessage
	return true
}

func (c *conn) isNotGRPC() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.mayBeGRPCLocked()
}

func (c *conn) mayBeGRPC() bool { return !c.isNotGRPC() }

// mayBeGRPCLocked reports whether c is gRPC. After [KeepCalls], connections before their first message count as gRPC too.
func (c *conn) mayBeGRPCLocked() bool {
	undecided := c.phase < phaseFirstMessage && c.listener.onlyGRPC.Load() // It will turn out to be gRPC, or be refused.
	return c.client.protocol().isGRPC || undecided
}

// Settle waits until no connection of the listeners is still being set up, or ctx ends. In an upgrade, it lets the clients that have just
// reached the old process finish connecting. The listeners must no longer accept connections.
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

// SpareResponses lets endless responses (HTTP without a Content-Length) run until the given time in a shutdown. Event streams still end
// at once, because their clients ask again.
func SpareResponses(listeners []*Listener, until time.Time) {
	for _, l := range listeners {
		l.responseGraceEnd.Store(&until)
	}
}

// FinishDrain ends the gradual drain of a shutdown. It gracefully closes the remaining clients and endless responses, with the minimum
// grace periods. Clients that are still being set up are closed at once, without a CONNACK. It does not wait.
func FinishDrain(listeners []*Listener) {
	for c := range connsOf(listeners, (*conn).isNotGRPC) {
		c.closeGracefullyOrAbortSetup(reason.Shutdown, noExtraWait)
		for _, response := range c.endlessResponses() {
			response.Close(reason.Shutdown, noExtraWait)
		}
	}
}

// HasClients reports whether the listeners have connections other than those of gRPC.
func HasClients(listeners []*Listener) bool { return !isEmpty(connsOf(listeners, (*conn).isNotGRPC)) }

// Callers counts the gRPC connections of the listeners.
func Callers(listeners []*Listener) (n int) {
	for range connsOf(listeners, (*conn).mayBeGRPC) {
		n++
	}
	return n
}

// HasDevices reports whether the listeners have clients that want to stay connected, with MQTT, TCP or WebSocket.
func HasDevices(listeners []*Listener) bool { return !isEmpty(connsOf(listeners, (*conn).isDevice)) }

func (c *conn) isDevice() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if h, isHTTP := c.pair.(*httpConn); isHTTP {
		return h.Upgrade() != nil // It was upgraded, for example to WebSocket.
	}
	p := c.client.protocol()
	return p.mqtt() || p.isRawTCP
}

// AwaitClients returns true when no client is left, and false if ctx ends before that.
func AwaitClients(ctx context.Context, listeners []*Listener) bool {
	return poll(ctx, func() bool { return !HasClients(listeners) })
}

// CloseClients closes all clients at once, and returns how many there were.
func CloseClients(listeners []*Listener) (closed int) {
	for c := range connsOf(listeners, (*conn).isNotGRPC) {
		c.closeNow(reason.Shutdown)
		closed++
	}
	return closed
}

// DrainCalls makes each gRPC connection close as soon as it has no call in flight. A peer that is still connecting is about to make a call,
// so DrainCalls first waits for its setup, or until ctx ends. It does not wait for the closes. The listeners must no longer accept.
func DrainCalls(ctx context.Context, listeners []*Listener) {
	poll(ctx, func() bool {
		waiting := false
		for c := range connsOf(listeners, (*conn).mayBeGRPC) {
			if c.isServed() {
				c.closeGracefullyOrAbortSetup(reason.Shutdown, noExtraWait)
			} else {
				waiting = true
			}
		}
		return !waiting
	})
	for c := range connsOf(listeners, (*conn).mayBeGRPC) {
		c.closeGracefullyOrAbortSetup(reason.Shutdown, noExtraWait)
	}
}

// EndIdle closes the HTTP connections that have no request in progress. The other HTTP connections end after their responses, unless they
// were upgraded to another protocol.
func EndIdle(listeners []*Listener) {
	for c := range allConns(listeners) {
		c.mu.Lock()
		c.protocolState().closeIfIdle(reason.Shutdown)
		c.mu.Unlock()
	}
}

// CloseAll closes all connections of the listeners at once.
func CloseAll(listeners []*Listener, reason string) {
	for c := range allConns(listeners) {
		c.closeNow(reason)
	}
}

func allConns(listeners []*Listener) iter.Seq[*conn] { return connsOf(listeners, nil) }

func connsOf(listeners []*Listener, match func(*conn) bool) iter.Seq[*conn] {
	return func(yield func(*conn) bool) {
		for _, l := range listeners {
			for c := range l.conns.each {
				if (match == nil || match(c)) && !yield(c) {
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

package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/relay"
)

// When a listener is full, its [reclaimer] closes slow clients to admit new ones. This file tracks which clients mqedge is waiting for.

// awaitedClient times one step of a connection's [setup] in which the client has to send something: a PROXY header, a TLS handshake or
// CONNECT, for example. Waits for a rate limit or an endpoint are not timed, because they are not the client's fault.
//
// It is part of the setup, and has its own list links, so that waiting allocates nothing.
type awaitedClient struct {
	reclaimer *reclaimer
	setup     *setup // Used only in [awaitedClient.begin], because other goroutines must not read a setup.
	conn      *conn
	tcp       *relay.Conn

	// These do not change between begin and end.
	headerSize int     // The size of the PROXY header. These bytes come from a load balancer, not from the client.
	heldSlots  slotSet // The slots in the listener's limits that closing this client would free.

	// The reclaimer's mutex guards these.
	older, newer *awaitedClient
	since        time.Time  // When the step began. It is zero unless the client is in the list.
	candidate    *candidate // It is nil unless the client was ranked as slow during this step.
}

// begin is called before the setup waits for its client.
func (c *awaitedClient) begin() { c.reclaimer.watch(c, slotsOf(&c.setup.client, c.setup.slotsHeld)) }

func (c *awaitedClient) end() { c.reclaimer.unwatch(c) }

// awaitedList is a doubly linked list of clients, in the order in which their steps began. The [reclaimer] that owns it does the locking.
type awaitedList struct {
	oldest, latest *awaitedClient
	n              int64
}

func (a *awaitedList) push(c *awaitedClient, now time.Time) {
	c.older, c.since = a.latest, now
	if a.latest == nil {
		a.oldest = c
	} else {
		a.latest.newer = c
	}
	a.latest = c
	a.n++
}

// remove takes c off the list, if it is listed, and invalidates its entries in the [slowRanking].
func (a *awaitedList) remove(c *awaitedClient) {
	if c.since.IsZero() {
		return
	}
	if c.older == nil {
		a.oldest = c.newer
	} else {
		c.older.newer = c.newer
	}
	if c.newer == nil {
		a.latest = c.older
	} else {
		c.newer.older = c.older
	}
	c.older, c.newer, c.since = nil, nil, time.Time{}
	if c.candidate != nil {
		c.candidate.client = nil
		c.candidate = nil
	}
	a.n--
}

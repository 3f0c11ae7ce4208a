package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/reason"
)

// Admission decides whether a new connection may proceed, before it costs a TLS handshake. The client must pass the allow and deny lists,
// acquire a slot in each limit on concurrent connections (limiter.go), and wait for ConnectRate (pace.go). If all slots of a limit are
// taken, a client that is too slow with its handshake or login (slow.go) is closed to reclaim its slot (reclaim.go).

// admit runs the steps of admission. A forwarder is a trusted load balancer that sends the client's address in a header such as
// X-Forwarded-For. For such a peer, admit leaves the steps that need that address to [setup.admitForwarded].
func (s *setup) admit() error {
	if s.upgradedFromHTTP { // An HTTP connection is upgrading to MQTT over WebSocket. It was admitted before, and still has its other slots.
		return s.admitHalfOpen()
	}
	if err := s.admitToListener(); err != nil {
		return err
	}
	if err := s.readProxyHeader(); err != nil {
		return err
	}
	if s.viaForwarder = s.peerIsForwarder(); !s.viaForwarder {
		if err := s.admitClient(noForwardedFields); err != nil {
			return err
		}
	}
	if err := s.admitHalfOpen(); err != nil {
		return err
	}
	if err := s.refuseUntrustedProxyHeader(); err != nil || s.viaForwarder {
		return err
	}
	return s.waitForConnectRate()
}

// admitForwarded runs the steps that admit has skipped for a forwarder, now that its WebSocket upgrade has the client's address. HTTP and
// gRPC do not use it, because each request may come from another client. There, each request in progress counts towards
// MaxConnectionsPerIP, and ConnectRate does not apply.
func (s *setup) admitForwarded(fields *forwarded.Fields) error {
	if !s.viaForwarder {
		return nil
	}
	if err := s.admitClient(fields); err != nil {
		return err
	}
	return s.waitForConnectRate()
}

// peerIsForwarder reports whether the peer, or the source in its PROXY header, is a forwarder.
func (s *setup) peerIsForwarder() bool {
	return s.client.protocol().mayHaveHTTPHeaders && s.settings.Forwards(&s.peer)
}

// admitToListener applies MaxConnections, which is the only limit with a queue for its slots.
func (s *setup) admitToListener() error {
	if s.acquireSlot(listenerLimit) {
		return nil
	}
	// A client that will be denied must not fill the queue, so the address lists apply early if its address is already known.
	if s.settings.MaxWaiting > 0 && s.peerIsClient() {
		if err := s.checkClientAddress(noForwardedFields); err != nil {
			return err
		}
	}
	return s.waitForSlot()
}

func (s *setup) peerIsClient() bool { return !s.expectsProxyHeader() && !s.peerIsForwarder() }

// admitClient applies the rules for the client's address: the allow and deny lists, and MaxConnectionsPerIP.
func (s *setup) admitClient(fields *forwarded.Fields) error {
	if err := s.checkClientAddress(fields); err != nil {
		return err
	}
	limitApplies := s.settings.MaxConnectionsPerIP != 0 && !s.isExemptFromLimits()
	needsSlot := limitApplies && s.slotsHeld&perIPLimit == 0 // A former HTTP connection may have the slot already.
	if needsSlot && !s.acquireSlot(perIPLimit) {
		return &refusal{reason: reason.MaxPerIP, status: 503, tellClient: true}
	}
	return nil
}

// isExemptFromLimits reports whether the address list Unlimited exempts the client from MaxConnectionsPerIP and ConnectRate.
func (s *setup) isExemptFromLimits() bool { return !s.settings.Limits(s.client.realAddr().Addr()) }

// admitHalfOpen applies MaxHalfOpen, which limits the connections that are still in their handshake or login.
func (s *setup) admitHalfOpen() error {
	if !s.acquireSlot(halfOpenLimit) {
		// Telling the client why would keep the connection half-open, so tellClient stays false.
		return &refusal{reason: reason.MaxHalfOpen, status: 503}
	}
	return nil
}

// acquireSlot acquires a free slot in one limit, or else the slot of a slow client. It returns false if there is neither.
func (s *setup) acquireSlot(limit limitSet) bool {
	needed := slotsOf(&s.client, limit) // The limit, plus the address for perIPLimit.
	if !s.listener.limiter.tryAcquire(needed, s.settings) {
		if !s.reclaimSlot(needed) {
			return false
		}
		// The slow client releases its slot only when its setup has ended. Exceed the limit until then, so that no other connection
		// gets the slot first.
		s.listener.limiter.forceAcquire(needed)
	}
	s.slotsHeld |= limit
	return true
}

// reclaimSlot closes a slow client that holds the needed slot, and reports whether this connection may use that slot.
func (s *setup) reclaimSlot(needed slotSet) (ok bool) {
	if needed.limits == listenerLimit && s.listener.limiter.total.queueLength() > 0 {
		return false // A new connection must not overtake the queue, for which [reclaimer.sweep] reclaims slots.
	}
	if s.reclaimedSlots.contains(needed) {
		return true // The client that was closed at an earlier limit frees this slot too, so no second one has to be closed.
	}
	s.reclaimedSlots, ok = s.listener.reclaimer.reclaim(needed, time.Now())
	return ok
}

func (s *setup) releaseSlots(limits limitSet) {
	s.listener.limiter.release(slotsOf(&s.client, s.slotsHeld&limits))
	s.slotsHeld &^= limits
}

func (s *setup) waitForSlot() error {
	if err := s.listener.limiter.total.await(s.stream.tcp, s.settings.MaxWaiting, s.settings.MaxWait, s.mayHalfClose()); err != nil {
		r := queueRefusal(err, reason.MaxConnections)
		r.tellClient = err == errRefusedByQueue // Otherwise the client has left or was closed.
		return r
	}
	s.slotsHeld |= listenerLimit
	s.pickUpReload()
	return nil
}

func (s *setup) waitForConnectRate() error {
	if s.settings.ConnectRate.PerSecond == 0 || s.isExemptFromLimits() {
		return nil
	}
	if err := s.listener.connectPacer.wait(s.stream.tcp, s.client.realAddr().Addr(), s.mayHalfClose()); err != nil {
		r := queueRefusal(err, reason.ConnectRate)
		// A TLS client is not told why it is refused, because that would cost the handshake that the rate limit is meant to prevent.
		r.tellClient = err == errRefusedByQueue && s.settings.TLS == nil
		return r
	}
	s.pickUpReload()
	return nil
}

// mayHalfClose reports whether the client may have closed its side after its request, before anything was read. A queue must not
// conclude from such a close that the client has left.
func (s *setup) mayHalfClose() bool { return s.client.protocol().isRawTCP && s.settings.TLS == nil }

// protectHookReserve guards the memory and open files that are reserved for EMQX's ExHook connections (gRPC), on which all logins depend.
// A connection may be accepted from that reserve before its protocol is known. After its first message, it is refused if it is not gRPC and
// the budget is still full.
func (s *setup) protectHookReserve() error {
	b := s.listener.relay.Budget()
	acceptedFromReserve := s.stream.tcp.Admission() == budget.OnlyIfHook
	if !acceptedFromReserve || s.client.protocol().isGRPC || !b.Full() {
		return nil
	}
	b.CountRefusal(budget.Connection)
	return budget.ErrUsedUp
}

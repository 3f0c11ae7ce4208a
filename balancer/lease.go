package balancer

import "time"

// Lease is the right to one connection to one endpoint. Its holder reports how the connection fares. From these reports the pool decides
// when to eject the endpoint (take it out of service), and when to restore it.
//
// A Lease may be copied, but Done must be called on one copy only. The zero Lease belongs to no endpoint, and its methods do nothing.
type Lease struct {
	endpoint       *endpointState
	ejectionNumber uint32 // if the endpoint was picked while ejected, the sequence number of that ejection; otherwise 0
	done           bool
	backedOff      bool // the endpoint was in backoff after a recent failure when it was picked
	otherPort      bool // see UseOtherPort
}

// newLease returns the lease of a connection that is reserved on the endpoint.
func newLease(e *endpointState) Lease {
	l := Lease{endpoint: e, backedOff: e.backoffUntil.Load() != 0}
	if e.ejected() {
		l.ejectionNumber = e.ejections.Load()
	}
	return l
}

// Outcome is how a connection ended, from the view of its endpoint.
type Outcome uint8

const (
	// Served: the endpoint worked as expected, whoever closed first.
	Served Outcome = iota
	// ConnectFailed: no connection was established (dial, TLS handshake). Counts as a failure.
	ConnectFailed
	// Refused: the endpoint accepted the connection but did not serve it. Counts as a failure.
	Refused
	// Broken: the connection or attempt ended in a way that does not affect the endpoint's health. For example, the client left, or this
	// host lacked a resource.
	Broken
	// Unserved: like Refused, but the client may be the cause. It does not count towards an ejection; [Pool.Verify] probes the endpoint.
	Unserved
	// Silent: the endpoint did not answer the SYN, and the attempt ended early with [ErrSilent]. It is no failure, as the endpoint may only
	// be slow. Picks avoid the endpoint for a while, and [Pool.Verify] probes it.
	Silent
)

func (o Outcome) String() string {
	switch o {
	case Served:
		return "served"
	case ConnectFailed:
		return "connect failed"
	case Refused:
		return "refused"
	case Broken:
		return "broken"
	case Unserved:
		return "unserved"
	case Silent:
		return "silent"
	}
	return "unknown outcome"
}

// Addr returns the endpoint's address. It stays valid after Done.
func (l *Lease) Addr() string {
	if l.endpoint == nil {
		return ""
	}
	return l.endpoint.addr
}

// Upstream returns the name of the endpoint's pool. It stays valid after Done.
func (l *Lease) Upstream() string {
	if l.endpoint == nil {
		return ""
	}
	return l.endpoint.pool.name
}

// ID identifies the endpoint in [PickInfo].Avoid, so that the next pick takes another one. It stays valid after Done.
func (l *Lease) ID() EndpointID {
	if l.endpoint == nil {
		return 0
	}
	return l.endpoint.id
}

// UseOtherPort declares that the connection goes to another port of the endpoint's host, such as its WebSocket port. It still counts as a
// connection of the endpoint, but does not change the endpoint's health. A failure only requests a probe of the endpoint's own port.
func (l *Lease) UseOtherPort() { l.otherPort = true }

// Established records that the endpoint accepted the connection, and how long that took. It restores an endpoint that was ejected as
// unreachable. It is separate from Done because an MQTT connection may last for days. Done must still be called.
func (l *Lease) Established(took time.Duration) {
	if l.endpoint == nil {
		return
	}
	now := l.endpoint.pool.now()
	l.endpoint.port(l.otherPort).accepted(now, took)
	if l.otherPort {
		l.endpoint.pool.anyEndpointWorked.Store(true)
		return
	}
	l.endpoint.connectTime.Store(int64(took))
	l.endpoint.noteWorked(now)
	l.endpoint.silentUntil.Store(0)
	l.endpoint.endBackoff(acceptedConnection)
	l.succeed(acceptedConnection)
}

// Answered records that the endpoint serves the connection, and how long its response (for MQTT, the CONNACK) took. Unlike Established, it
// also restores an endpoint that was ejected for refusals. So a caller that reports [Refused] on failure must call Answered on success.
// Done must still be called.
func (l *Lease) Answered(took time.Duration) {
	e := l.endpoint
	if e == nil {
		return
	}
	if took < acceptableResponseTime {
		e.loginOverdueAt.Store(0) // The endpoint no longer counts as slow.
	}
	if l.otherPort {
		return
	}
	e.answeredAt.Store(timestamp(e.pool.now()))
	e.mu.Lock()
	e.medianResponse.Store(int64(e.responseTimes.add(max(took, 1)))) // A median of 0 would mean that it is unknown.
	if took < acceptableResponseTime {
		e.overdueForStatus = overdueLogins{}
	}
	e.dropRefusalFailures()
	e.mu.Unlock()
	e.endBackoff(servedClient)
	l.succeed(servedClient)
}

// AnsweredWithin reports whether the endpoint has served any connection within that time.
func (l *Lease) AnsweredWithin(d time.Duration) bool {
	if l.endpoint == nil {
		return false
	}
	at := time.Duration(l.endpoint.answeredAt.Load())
	return at != 0 && l.endpoint.pool.now()-at <= d
}

// Suspect requests a probe of an endpoint that should have answered by now. Done must still be called.
func (l *Lease) Suspect() {
	if l.endpoint != nil {
		l.endpoint.requestProbe()
	}
}

// Ejected reports whether the endpoint has been ejected since it was picked.
func (l *Lease) Ejected() bool {
	return l.endpoint != nil && l.ejectionNumber == 0 && l.endpoint.ejected()
}

// LastResort reports whether the endpoint was picked although it was ejected, or is [Endpoint].Impaired. No client should be moved to it.
func (l *Lease) LastResort() bool {
	return l.endpoint != nil && (l.ejectionNumber != 0 || l.endpoint.impaired())
}

// succeed ends the ejection during which the endpoint was picked, if there was one and this kind of success is sufficient.
func (l *Lease) succeed(p proofOfHealth) {
	if l.ejectionNumber != 0 {
		l.endpoint.restore(l.ejectionNumber, p, "a connection succeeded")
	}
}

// Done releases the connection and reports how it ended. It must be called exactly once per Pick. Calling it again on the same variable
// does nothing; on a copy it would release the connection twice.
func (l *Lease) Done(o Outcome) {
	l.DoneError(o, nil)
}

// DoneError is Done with an error, which Status shows as the reason.
func (l *Lease) DoneError(o Outcome, err error) {
	l.end(o, noClient, err)
}

// RefusedTo is a lenient Done([Refused]), for a refusal that may be specific to this client. All refusals to the same client count as
// one failure, and they are forgotten when the endpoint serves any client. So the endpoint is ejected only if it refuses several clients
// in a row, or fails the probes that RefusedTo requests.
func (l *Lease) RefusedTo(client Key, err error) {
	l.end(Refused, client, err)
	needsProbe := l.endpoint != nil && !l.Ejected() && !l.endpoint.closedBecauseBusy(err)
	if needsProbe {
		l.Suspect()
	}
}

// end records the outcome and releases the connection, once. A failure at another port of the host only requests a probe.
func (l *Lease) end(o Outcome, client Key, err error) {
	if l.endpoint == nil || l.done {
		return
	}
	l.done = true
	if l.otherPort {
		failed := o != Served && o != Broken
		if failed {
			l.endpoint.requestProbe()
		}
		l.endpoint.release()
		return
	}
	if l.endpoint.closedBecauseBusy(err) { // A limit on its connection rate must not eject the endpoint.
		l.endpoint.failures.Add(1) // For statistics.
		if o != Unserved {         // With Unserved, the client may have caused the close.
			l.endpoint.noteBusy()
		}
		l.endpoint.beginBackoff(Unserved) // Unserved selects a backoff that a mere TCP accept does not end.
		l.endpoint.release()
		return
	}
	// Update the health first, so that the next pick knows it when the connection is released.
	switch o {
	case ConnectFailed, Refused:
		l.endpoint.fail(failure{refusedClient: client}, o, err)
	case Unserved:
		l.endpoint.failures.Add(1)
		l.endpoint.beginBackoff(o)
		l.endpoint.requestProbe()
	case Silent:
		l.endpoint.beginSilence()
		l.endpoint.requestProbe()
	case Served:
		// A connection that was picked before the backoff began does not show that the endpoint works again.
		if l.backedOff {
			l.endpoint.endBackoff(servedClient)
		}
		l.succeed(servedClient)
	}
	l.endpoint.release()
}

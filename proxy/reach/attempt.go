package reach

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// probeAfter is how long an endpoint may take to answer CONNECT before it is probed. It may only be waiting for a
// database or a hook server.
const probeAfter = 3 * time.Second

// Response is what an endpoint has sent after CONNECT.
type Response struct {
	mqtt.Connack
	Complete bool   // Connack is valid. A packet that exceeds the maximum is passed on without being parsed.
	Bytes    []byte // All that was read, for the client.

	Translated bool // The endpoint has got [Login].Translated, so Bytes are MQTT 5.
}

// attempt is the connection to the endpoint that is being tried.
type attempt struct {
	conn    dial.Conn
	lease   balancer.Lease
	client  Client
	connect []byte        // The CONNECT that it gets,
	level   byte          // and its protocol level.
	took    time.Duration // Until CONNECT was sent, or that failed.
	held    time.Duration // Not part of that: how long [Takeover].Hold was awaited.
	asked   bool          // The endpoint may have received CONNECT.
	sent    int
	unread  []byte    // as in [Endpoint]
	until   time.Time // When Read gives up.
}

// awaitConnack reads the endpoint's response to CONNECT. The client does not get it while another endpoint may accept.
func (l *Login) awaitConnack() (Response, error) {
	a, asked := &l.current, time.Now()
	if len(a.connect) == 0 {
		return Response{}, nil
	}
	r, err := l.readConnack()
	for errors.Is(err, mqtt.ErrAuthFirst) {
		a.lease.Answered(time.Since(asked))
		l.authenticating = true
		if err = l.Client.Authenticate(a, r.Bytes); err != nil {
			break
		}
		asked = time.Now()
		r, err = l.readConnack()
	}
	switch {
	case errors.Is(err, mqtt.ErrTooLarge): // The client and the endpoint continue.
	case errors.Is(err, mqtt.ErrNotConnack), err == errSilent, err == errEjected, err == ErrClientLeft, err == ErrClientSilent:
		return Response{}, err
	case err != nil:
		return Response{}, closedEarly(err)
	case l.Takeover != nil && r.ReasonCode != 0: // A node has accepted these credentials before, so the fault may be this node's.
		return Response{}, &Declined{a.level, r.ReasonCode, r.Bytes}
	case mqtt.Retryable(a.level, r.ReasonCode):
		d := &Declined{a.level, r.ReasonCode, r.Bytes}
		if !l.OneEndpoint && !l.authenticating {
			return Response{}, d
		}
		if mayBeClientFault(d) {
			a.lease.Suspect()
		}
		return r, nil
	case l.Takeover != nil && !r.SessionPresent:
		return Response{}, errNoSession
	}
	a.lease.Answered(time.Since(asked))
	if r.ReasonCode == 0 {
		a.lease.LoginAccepted()
	} else {
		a.lease.LoginRefused(l.Search.Key)
	}
	return r, nil
}

// readConnack reads the next packet of the endpoint, which should be CONNACK.
func (l *Login) readConnack() (r Response, err error) {
	a := &l.current
	a.until = time.Now().Add(l.Timeout)
	if l.Upgrade == nil {
		r.Connack, r.Bytes, err = mqtt.ReadConnack(a, l.Buffer, a.level, l.MaxResponse)
	} else {
		r.Connack, r.Bytes, err = ws.ReadConnack(a, a.unread, a.level, l.MaxResponse)
	}
	a.unread, r.Complete = nil, err == nil
	return r, err
}

// Read waits for the response to CONNECT. While there is none, the endpoint is probed. The wait ends early if the probes eject the endpoint,
// or if the client leaves.
func (a *attempt) Read(b []byte) (int, error) {
	for {
		a.conn.SetReadDeadline(time.Now().Add(min(probeAfter, time.Until(a.until))))
		n, err := a.conn.Read(b)
		if n > 0 || !dial.IsTimeout(err) {
			return n, err
		}
		a.lease.Suspect()
		switch {
		case a.client.Left():
			return 0, ErrClientLeft
		case !time.Now().Before(a.until):
			return 0, errSilent
		case a.lease.Ejected():
			return 0, errEjected
		}
	}
}

func (a *attempt) Write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	n, err := a.conn.Write(b)
	a.sent += n
	return n, err
}

// abandon ends an attempt that failed. No message is lost by a reset, because those after CONNECT are still held.
func (a *attempt) abandon(err error) {
	if hasAnswered(err) {
		a.conn.Close() // EMQX logs a warning for a reset.
		return
	}
	a.conn.Reset()
}

// commit passes the connection and the lease on to the owner of the result.
func (a *attempt) commit() Endpoint {
	conn, source := a.conn.Commit()
	e := Endpoint{Conn: conn, Lease: a.lease, Source: source, ConnectTime: a.took, Sent: a.sent, Unread: a.unread}
	*a = attempt{}
	return e
}

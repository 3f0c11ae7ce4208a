package proxy

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// connectToEndpoint runs the login that [setup.decide] has prepared: it tries endpoints until one accepts the client. For MQTT it returns
// that endpoint's response to CONNECT. Unless there is an error, s.upstream is connected afterwards.
func (s *setup) connectToEndpoint() (reach.Response, error) {
	l := &s.login
	header, err := l.Dialer.AppendHeader(s.stream.scratch[:0], &s.decision.Client)
	if err != nil {
		return reach.Response{}, &refusal{reason: reason.InternalError, status: 500, err: err}
	}
	l.Header = header
	e, response, err := l.Run()
	s.upstream = e.Conn
	failedAttempts := l.Failed()
	s.endpoint = linkTo(&e, failedAttempts)
	s.keepUpstreamTimes(&response)
	if err == nil {
		return response, nil
	}
	return response, loginRefusal(err)
}

func loginRefusal(err error) *refusal {
	switch _, declined := errors.AsType[*reach.Declined](err); {
	case err == reach.ErrCanceled:
		return closingRefusal()
	case err == reach.ErrClientLeft, err == reach.ErrClientSilent:
		return &refusal{reason: reason.ClientGone, status: 400, err: err}
	case errors.Is(err, balancer.ErrNoEndpoint):
		return &refusal{reason: reason.NoEndpoint, status: 502, err: err}
	case dial.IsLimit(err):
		return &refusal{reason: reason.LocalLimit, status: 500, err: err}
	case declined:
		return &refusal{reason: reason.UpstreamDeclined, status: 502, err: err}
	}
	return &refusal{reason: reason.UpstreamFailed, status: 502, err: err}
}

// relay ends the setup by giving the sockets of the client and the endpoint to the relay.
func (s *setup) relay(o relay.Options) error {
	client, upstream := s.stream.conn, s.upstream
	o.Counters = &s.listener.bytes
	err := s.serve(func() (relay.Pair, error) {
		client.SetDeadline(time.Time{})
		upstream.SetDeadline(time.Time{})
		return s.listener.relay.Add(client, upstream, o, s.conn.done)
	})
	if err != nil {
		return err
	}
	s.conn.reportArrival(s.endpoint.lease.Upstream(), s.endpoint.lease, s.session)
	return nil
}

// releaseEndpoint closes the connection to the endpoint, if there is one. It is for a client that is refused after an endpoint accepted it.
func (s *setup) releaseEndpoint() {
	if s.upstream == nil {
		return
	}
	s.upstream.Close()
	s.endpoint.release(neutralOutcome)
}

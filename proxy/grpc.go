package proxy

import (
	"bytes"
	"errors"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
)

// grpcHandler passes each gRPC connection to one upstream, which then reads the calls on that connection. The upstream also gets a
// [callGate], which makes the access decision for each call before the upstream forwards the call.
type grpcHandler struct{ refusesSilently }

func (grpcHandler) read(s *setup) error {
	first, err := s.stream.peekPreface(s.settings.HandshakeTimeout)
	// The client is only logged here, and not refused. The upstream sends it GOAWAY, and counts a protocol error.
	if err == nil && !bytes.HasPrefix(first, []byte(sniff.Preface)) {
		s.conn.logRequest(accesslog.Record{Status: http.StatusBadRequest, Reason: reason.BadRequest}, errors.New("the client does not speak HTTP/2, which gRPC needs"))
	}
	return err
}

func (grpcHandler) serve(s *setup) error {
	if s.pending.Canceled() { // mqedge is closing the connection, and [setup.refuse] fills in the reason.
		return &refusal{status: 503}
	}
	rules := s.settings.handshakeRules()
	s.renewSettings()
	l := s.listener
	// carrier is the upstream that gets the connection. If the route can differ from call to call, for example because it matches on the
	// path, only the gate can decide. Otherwise one decision here can refuse the whole connection.
	carrier, perCall := s.settings.grpcUpstreamFor(&s.peer, s.isForwarder())
	if !perCall || carrier == nil {
		request := &access.Request{Protocol: string(GRPC)}
		d, err := s.settings.Decide(&s.peer, request)
		l.routed.add(d.Choice)
		if err != nil && !errors.Is(err, access.ErrNoRoute) {
			return accessRefusal(err)
		}
		if err != nil || carrier == nil {
			return s.noRoute(request)
		}
	}
	s.stream.tcp.SetOptions(s.settings.CallerTCP)
	gate, client := &callGate{conn: s.conn, sender: s.detachSender(), carrier: carrier, routeCounted: !perCall}, s.stream.conn
	gate.handshakeRules = rules // The gate needs the rules of the handshake, which a reload may have changed since.
	return s.serve(func() (relay.Pair, error) {
		client.SetDeadline(time.Time{})
		return gate.serve(func(done func(relay.Result)) (relay.Pair, error) { return carrier.Add(client, gate, &l.bytes, done) })
	})
}

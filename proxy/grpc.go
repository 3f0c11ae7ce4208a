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
type grpcHandler struct{ noRefusalResponse }

func (grpcHandler) read(s *setup) error {
	first, err := s.stream.peekPreface(s.settings.HandshakeTimeout)
	// A client without the HTTP/2 preface is only logged here. The upstream sends it GOAWAY, and counts a protocol error.
	if err == nil && !bytes.HasPrefix(first, []byte(sniff.Preface)) {
		s.conn.logRequest(accesslog.Record{Status: http.StatusBadRequest, Reason: reason.BadRequest}, errors.New("the client does not speak HTTP/2, which gRPC needs"))
	}
	return err
}

func (grpcHandler) serve(s *setup) error {
	if s.closeRequested() {
		return closingRefusal()
	}
	s.pickUpReload()
	l := s.listener
	// If the route can differ from call to call, for example because it matches on the path, only the gate can decide. Otherwise one decision
	// here can refuse the whole connection.
	upstream, perCall := s.settings.grpcUpstreamFor(&s.peer, s.peerIsForwarder())
	if !perCall || upstream == nil {
		request := &access.Request{Protocol: string(GRPC)}
		d, err := s.settings.Decide(&s.peer, request)
		l.clientsByRoute.add(d.Choice)
		if err != nil && !errors.Is(err, access.ErrNoRoute) {
			return accessRefusal(err)
		}
		if err != nil || upstream == nil {
			return s.noRoute(request)
		}
	}
	s.stream.tcp.SetOptions(s.settings.CallerTCP)
	gate := &callGate{conn: s.conn, peerInfo: s.keepPeerInfo(), upstream: upstream, routedPerCall: perCall}
	client := s.stream.conn
	addToUpstream := func(done func(relay.Result)) (relay.Pair, error) { return upstream.Add(client, gate, &l.bytes, done) }
	return s.serve(func() (relay.Pair, error) {
		client.SetDeadline(time.Time{})
		return gate.addConn(addToUpstream)
	})
}

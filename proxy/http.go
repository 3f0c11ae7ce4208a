package proxy

import (
	"bufio"
	"bytes"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
	"github.com/mqedge/mqedge/proxy/web"
	"github.com/mqedge/mqedge/proxy/ws"
)

// httpHandler passes connections to the listener's HTTP server in package web. The handler makes no access decision, because the server
// asks for a decision about each request.
type httpHandler struct {
	beganHTTP1 bool // The client has begun to send the head of an HTTP/1 request.
	http2      bool // The client speaks HTTP/2.
	redirect   bool // The client sends plain HTTP to a listener that requires TLS.

	head []byte // The bytes that readHead has returned.
}

// read waits for the head of the first request, or for the HTTP/2 preface. The connection is still in the event loop, so a slow client
// needs no goroutine meanwhile, and counts towards MaxHalfOpen.
func (h *httpHandler) read(s *setup) (err error) {
	switch {
	case h.http2 || s.client.alpn() == "h2":
		h.http2 = true
		_, err = s.stream.peekPreface(s.settings.HandshakeTimeout)
	case !h.beganHTTP1: // Otherwise autoHandler has called readHead already.
		_, err = h.readHead(s)
	}
	return err
}

func (h *httpHandler) serve(s *setup) error {
	owner := &httpConn{conn: s.conn, peerInfo: s.keepPeerInfo(), redirect: h.redirect}
	if h.redirect {
		owner.handshake = nil // keepPeerInfo has set it, but there was no TLS handshake to check.
	}
	s.stream.conn.SetDeadline(time.Time{})
	netConn, err := relay.Independent(s.stream.conn) // Moves the socket from the event loop to package net.
	if err != nil {
		return refusalForServeError(err)
	}
	// Package net has turned on keepalive probes that wake a device's radio every 15 s, so restore the listener's TCP options.
	s.stream.tcp.SetOptions(s.settings.TCP)
	owner.netConn = netConn
	if h.http2 { // Copy the setup's timer, to time the wait for the first request.
		owner.slowClientTimer = new(s.stream.slowClientTimer)
		owner.slowClientTimer.begin()
	}
	// The connection counts towards MaxHalfOpen until its first request. That can be after the setup has ended, because an HTTP/2 client may
	// wait for the server's SETTINGS frame. So owner takes over the slot in that limit, and releases it then.
	owner.holdsHalfOpenSlot = s.slotsHeld&halfOpenLimit != 0
	s.slotsHeld &^= halfOpenLimit
	err = s.serve(func() (relay.Pair, error) {
		owner.Conn = s.listener.web.Serve(web.Client{Conn: netConn, HTTP2: h.http2, Counters: &s.listener.bytes, Owner: owner})
		return owner, nil
	})
	if err != nil {
		owner.endHalfOpen()
	}
	return err
}

// refusalResponse implements [handler].
func (h *httpHandler) refusalResponse(s *setup, r *refusal) []byte {
	if !h.beganHTTP1 || r.reason == reason.ClientGone {
		return nil
	}
	s.listener.web.Count(r.status)
	return ws.AppendRefusal(nil, r.status, http.StatusText(r.status))
}

func (h *httpHandler) hasRequestBody() bool {
	if !h.beganHTTP1 {
		return false
	}
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(h.head)))
	return err == nil && r.ContentLength != 0
}

// readHead waits for the head of an HTTP/1 request, and returns the bytes received so far. It does not consume them, so the HTTP server
// reads them again.
func (h *httpHandler) readHead(s *setup) ([]byte, error) {
	head := sniff.Head{Max: web.MaxHead}
	first, err := s.stream.peekRequest(s.settings.HandshakeTimeout, head.Complete)
	h.beganHTTP1, h.head = len(first) > 0, first
	return first, err
}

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

// httpHandler passes connections to the listener's HTTP server, which asks for a decision about each request.
type httpHandler struct {
	http1    bool // the head of a request has come
	http2    bool // the client has begun with HTTP/2
	redirect bool // the client sends HTTP where TLS is required

	head []byte // what readHead has returned
}

// read waits for the first request in the event loop. So a slow client counts as half open, and needs no goroutine.
func (h *httpHandler) read(s *setup) (err error) {
	switch {
	case h.http2 || s.client.extra.tls.alpn == "h2":
		h.http2 = true
		_, err = s.stream.peekPreface(s.settings.HandshakeTimeout)
	case !h.http1: // otherwise autoHandler has read it
		_, err = h.readHead(s)
	}
	return err
}

func (h *httpHandler) serve(s *setup) error {
	r := &requests{conn: s.conn, sender: s.detachSender(), redirect: h.redirect}
	if h.redirect {
		r.handshake = nil
	}
	s.stream.conn.SetDeadline(time.Time{})
	own, err := relay.Independent(s.stream.conn)
	if err != nil {
		return notTaken(err)
	}
	s.stream.tcp.SetOptions(s.settings.TCP) // Go has turned on its own keepalive probes, which would wake a device's radio every 15 s.
	r.own = own
	if h.http2 {
		r.awaited = new(s.stream.awaited)
		r.awaited.begin()
	}
	// The half-open slot passes to r, because an HTTP/2 client may wait for the server's settings before its first request.
	r.halfOpen = s.countedIn&halfOpenLimit != 0
	s.countedIn &^= halfOpenLimit
	err = s.serve(func() (relay.Pair, error) {
		r.Conn = s.listener.web.Serve(web.Client{Conn: own, HTTP2: h.http2, Counters: &s.listener.bytes, Owner: r})
		return r, nil
	})
	if err != nil {
		r.Begun()
	}
	return err
}

func (h *httpHandler) answer(s *setup, r *refusal) []byte {
	if !h.http1 || r.reason == reason.ClientGone {
		return nil
	}
	s.listener.web.Count(r.status)
	return ws.AppendRefusal(nil, r.status, http.StatusText(r.status))
}

// uploads reports whether the client has begun a request with a body.
func (h *httpHandler) uploads() bool {
	if !h.http1 {
		return false
	}
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(h.head)))
	return err == nil && r.ContentLength != 0
}

// readHead waits for the head of an HTTP/1 request, and returns what has come.
func (h *httpHandler) readHead(s *setup) ([]byte, error) {
	head := sniff.Head{Max: web.MaxHead}
	first, err := s.stream.peekRequest(s.settings.HandshakeTimeout, head.Complete)
	h.http1, h.head = len(first) > 0, first
	return first, err
}

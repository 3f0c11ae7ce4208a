package proxy

import (
	"bytes"
	"net"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
)

// finalPacketTimeout is how long a client may take to read what the setup sends it.
const finalPacketTimeout = 2 * time.Second

// clientStream is the socket of a client during the setup. It counts the bytes that the relay will not see.
type clientStream struct {
	conn     net.Conn // tcp, or the TLS over it
	tcp      *relay.Conn
	counters *relay.Counters
	awaited  awaitedClient

	received, answered uint32
	scratch            [768]byte // For peek, then for the PROXY header, and for further packets once no other endpoint can be tried.
}

// receive reads with a deadline, and counts the bytes.
func (s *clientStream) receive(buf []byte, until time.Time) ([]byte, error) {
	s.conn.SetReadDeadline(until)
	n, err := s.conn.Read(buf)
	s.countReceived(n)
	return buf[:n], err
}

func (s *clientStream) countReceived(n int) {
	s.received += uint32(n)
	s.counters.FromClient.Add(uint64(n))
}

// write does not count the bytes.
func (s *clientStream) write(b []byte) (int, error) {
	s.conn.SetWriteDeadline(time.Now().Add(finalPacketTimeout))
	return s.conn.Write(b)
}

// send writes and counts the bytes.
func (s *clientStream) send(b []byte) error {
	n, err := s.write(b)
	s.answered += uint32(n)
	s.counters.ToClient.Add(uint64(n))
	return err
}

// sendFinal sends the last packet, if there is one, and gives the client time to read it. Closing a socket with unread bytes
// would make the kernel discard the packet (RFC 2525 section 2.17).
func (s *clientStream) sendFinal(packet []byte) {
	if packet == nil || s.send(packet) != nil {
		return
	}
	s.closeWrite()
	s.tcp.CloseWrite()
	awaitClose(s.tcp, finalPacketTimeout/4)
}

// closeWrite sends close_notify, if there is TLS.
func (s *clientStream) closeWrite() {
	if t, ok := s.conn.(interface{ CloseWrite() error }); ok {
		t.CloseWrite()
	}
}

// unread makes b the next bytes to be read. All connections that the relay returns can do that.
func (s *clientStream) unread(b []byte) { s.conn.(interface{ Unread([]byte) }).Unread(b) }

// peek reads until enough returns true. What it has read stays to be read. A timeout of 0 means none.
func (s *clientStream) peek(timeout time.Duration, enough func([]byte) bool) ([]byte, error) {
	if timeout > 0 {
		s.conn.SetReadDeadline(time.Now().Add(timeout))
		defer s.conn.SetReadDeadline(time.Time{})
	}
	s.awaited.begin()
	defer s.awaited.end()
	buf := s.scratch[:0]
	for {
		n, err := s.conn.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if done := enough(buf); done || err != nil {
			buf = bytes.Clone(buf) // the connection may keep it for longer than the setup
			s.unread(buf)
			if done {
				err = nil
			}
			return buf, err
		}
		if len(buf) == cap(buf) {
			buf = append(make([]byte, 0, 2*cap(buf)), buf...)
		}
	}
}

// peekRequest is peek for the beginning of HTTP. Its error is a refusal.
func (s *clientStream) peekRequest(timeout time.Duration, enough func([]byte) bool) ([]byte, error) {
	first, err := s.peek(timeout, enough)
	if err == nil {
		return first, nil
	}
	s.countReceived(len(first))
	r := incomplete(first, err, reason.ClientTimeout)
	if r.reason == reason.ClientTimeout {
		r.status = http.StatusRequestTimeout
	}
	return first, r
}

// peekPreface waits for the beginning of HTTP/2, and returns what has come.
func (s *clientStream) peekPreface(timeout time.Duration) ([]byte, error) {
	s.tcp.Write(nil) // sends the session ticket, which waits for the next write
	return s.peekRequest(timeout, sniff.PrefaceComplete)
}

// incomplete returns the refusal after peek has failed. timeout is the reason if the time was up.
func incomplete(received []byte, err error, timeout string) *refusal {
	r := &refusal{reason: reason.ClientGone, status: 400, err: err}
	if dial.IsTimeout(err) {
		r.reason = timeout
	}
	if len(received) == 0 {
		r.err = nil // a port scan, or the health check of a load balancer
	}
	return r
}

// awaitClose discards what a peer sends until it closes, for a limited time and amount.
func awaitClose(c net.Conn, timeout time.Duration) {
	c.SetReadDeadline(time.Now().Add(timeout))
	buf := make([]byte, 512)
	for range 64 {
		if _, err := c.Read(buf); err != nil {
			return
		}
	}
}

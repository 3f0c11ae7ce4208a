package proxy

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
)

// setupWriteTimeout is how long a client may take to read what the setup sends it.
const setupWriteTimeout = 2 * time.Second

// clientStream is a client's socket during its [setup]. It counts the bytes of the setup, which the relay never sees.
type clientStream struct {
	conn            net.Conn // tcp, or the TLS connection over tcp
	tcp             *relay.Conn
	counters        *relay.Counters
	slowClientTimer awaitedClient

	bytesIn, bytesOut uint32
	// scratch is used first by peek, then for the outgoing PROXY header. Once no other endpoint can be tried, it is reused for the packets
	// after CONNECT.
	scratch [768]byte
}

func (s *clientStream) receive(buf []byte, until time.Time) ([]byte, error) {
	s.conn.SetReadDeadline(until)
	n, err := s.conn.Read(buf)
	s.countReceived(n)
	return buf[:n], err
}

func (s *clientStream) countReceived(n int) {
	s.bytesIn += uint32(n)
	s.counters.FromClient.Add(uint64(n))
}

// write writes with a deadline. Unlike send, it does not count the bytes.
func (s *clientStream) write(b []byte) (int, error) {
	s.conn.SetWriteDeadline(time.Now().Add(setupWriteTimeout))
	return s.conn.Write(b)
}

func (s *clientStream) send(b []byte) error {
	n, err := s.write(b)
	s.bytesOut += uint32(n)
	s.counters.ToClient.Add(uint64(n))
	return err
}

// sendFinal sends the last packet, if there is one, and gives the client time to read it. Closing a socket with unread bytes
// would make the kernel discard the packet (RFC 2525 section 2.17).
func (s *clientStream) sendFinal(packet []byte) {
	if packet == nil || s.send(packet) != nil {
		return
	}
	relay.HalfClose(s.conn)
	readUntilClose(s.tcp, setupWriteTimeout/4)
}

// closeWrite half-closes the connection: with close_notify if it has TLS, and otherwise with FIN.
func (s *clientStream) closeWrite() {
	if t, ok := s.conn.(interface{ CloseWrite() error }); ok {
		t.CloseWrite()
	}
}

// unread makes b the next bytes to be read. All connections that the relay returns can do that.
func (s *clientStream) unread(b []byte) { s.conn.(interface{ Unread([]byte) }).Unread(b) }

// peek reads until enough returns true for the bytes so far. It returns them, but does not consume them. A timeout of 0 means none.
func (s *clientStream) peek(timeout time.Duration, enough func([]byte) bool) ([]byte, error) {
	if timeout > 0 {
		s.conn.SetReadDeadline(time.Now().Add(timeout))
		defer s.conn.SetReadDeadline(time.Time{})
	}
	s.slowClientTimer.begin()
	defer s.slowClientTimer.end()
	buf := s.scratch[:0]
	for {
		n, err := s.conn.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if done := enough(buf); done || err != nil {
			buf = bytes.Clone(buf) // The connection keeps buf, possibly after the setup and its scratch buffer are reused.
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

// peekRequest is peek for the first bytes of HTTP or gRPC. Its error is a [refusal].
func (s *clientStream) peekRequest(timeout time.Duration, enough func([]byte) bool) ([]byte, error) {
	first, err := s.peek(timeout, enough)
	if err == nil {
		return first, nil
	}
	s.countReceived(len(first))
	r := peekRefusal(first, err, reason.ClientTimeout)
	if r.reason == reason.ClientTimeout {
		r.status = http.StatusRequestTimeout
	}
	return first, r
}

// peekPreface waits for the HTTP/2 preface, and returns the bytes received so far.
func (s *clientStream) peekPreface(timeout time.Duration) ([]byte, error) {
	s.tcp.Write(nil) // flushes a TLS session ticket that [relay.Conn.DelayTicket] has held back
	return s.peekRequest(timeout, sniff.PrefaceComplete)
}

func peekRefusal(received []byte, err error, timeoutReason string) *refusal {
	r := &refusal{reason: reason.ClientGone, status: 400, err: err}
	if dial.IsTimeout(err) {
		r.reason = timeoutReason
	}
	if len(received) == 0 {
		r.err = nil // a port scan, or the health check of a load balancer
	}
	return r
}

// readUntilClose returns what a peer sends until the peer closes, the timeout has passed, or 32 KiB are read.
func readUntilClose(c net.Conn, timeout time.Duration) []byte {
	c.SetReadDeadline(time.Now().Add(timeout))
	b, _ := io.ReadAll(io.LimitReader(c, 32<<10)) // Any error is such an end.
	return b
}

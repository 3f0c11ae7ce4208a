package relay

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// Independent takes a connection out of its event loop, for code such as net/http that has its own goroutines. The result is an ordinary
// [net.Conn] in Go's netpoller. It first returns the bytes that c has buffered. Its deadlines are not rounded to the loop's ticks, and it
// allows concurrent reads and writes.
//
// Call Independent from the function given to [Relay.Go]. c must be a connection that [Relay.Add] would accept. Afterwards the caller may
// only close c. After an error c is closed.
func Independent(c net.Conn) (net.Conn, error) {
	layers, ok := unwrapConn(c)
	if !ok {
		return nil, errNotRelayConn
	}
	if err := layers.conn.leaveLoop(); err != nil {
		return nil, err
	}
	layers.conn.independent, layers.conn.interceptor = true, nil
	switch {
	case layers.ownTLS != nil:
		return &independentTLS{TLS: layers.ownTLS}, nil
	case layers.stdTLS != nil:
		return layers.stdTLS, nil
	}
	return layers.conn, nil
}

// Dependent reverses [Independent]: c goes back to its event loop, if it had one. unread has the bytes that were read from c but not used.
// Dependent takes ownership of c and unread. The first result replaces c, and the second is the underlying TCP connection, for [Relay.Go].
// After an error c is closed.
func Dependent(c net.Conn, unread []byte) (net.Conn, *Conn, error) {
	if t, ok := c.(*independentTLS); ok {
		plain, err := t.release()
		if err != nil {
			t.Conn.Close()
			return nil, nil, err
		}
		c = plain
	}
	layers, ok := unwrapConn(c)
	if !ok {
		return nil, nil, errNotRelayConn
	}
	if err := layers.conn.joinLoop(); err != nil {
		layers.conn.Close()
		return nil, nil, err
	}
	layers.conn.independent = false
	c.(interface{ Unread([]byte) }).Unread(unread)
	return c, layers.conn, nil
}

const (
	readSize = 8 << 10
	// maxReplies is how many bytes of TLS replies may wait for a peer that does not read: about 600 key updates.
	maxReplies = 16 << 10
	// closeNotifyTimeout is how long Close may take to send close_notify.
	closeNotifyTimeout = time.Second
)

var errBacklog = errors.New("the peer keeps requesting TLS responses without reading them")

// independentTLS is a TLS connection whose reads and writes may overlap. Only one goroutine may read at a time.
type independentTLS struct {
	*TLS
	received []byte // the buffer for encrypted bytes
	opened   []byte // the buffer for decrypted bytes; TLS.plain is its unread tail

	writing        sync.Mutex // held from the encryption of a record until it is sent, so that records leave in order
	mu             sync.Mutex // guards TLS.rec and the fields below; lock order: writing, then mu
	replies        []byte     // TLS's own responses, such as to a key update; they are sent before other records
	sendingReplies bool       // sendReplies is running

	released bool // release has given the connection away, so writes fail
}

// release sends the pending replies, and returns the connection as a [TLS] without locks. A sendReplies that is still running then fails.
func (t *independentTLS) release() (*TLS, error) {
	t.writing.Lock()
	defer t.writing.Unlock()
	if err := t.send(onlyReplies); err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.released = true
	return &TLS{Conn: t.Conn, rec: t.rec, plain: t.plain, err: t.err}, nil
}

func (t *independentTLS) Read(p []byte) (int, error) {
	for len(t.plain) == 0 {
		if t.err != nil {
			return 0, t.err
		}
		if t.received == nil {
			t.received = make([]byte, readSize)
		}
		n, err := t.Conn.Read(t.received)
		if n > 0 {
			t.open(t.received[:n])
			continue
		}
		if err == io.EOF && t.partial() {
			err = io.ErrUnexpectedEOF
		}
		return 0, err
	}
	n := copy(p, t.plain)
	t.plain = t.plain[n:]
	return n, nil
}

// open decrypts b. Another goroutine sends the replies, so that a peer that does not read cannot block Read.
func (t *independentTLS) open(b []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.opened, t.err = t.rec.Open(t.opened[:0], b, &t.work)
	t.plain = t.opened
	t.replies = append(t.replies, t.work.Reply...)
	if len(t.replies) > maxReplies && t.err == nil {
		t.err = errBacklog
	}
	t.work.Reply = t.work.Reply[:0]
	if len(t.replies) > 0 && !t.sendingReplies {
		t.sendingReplies = true
		go t.sendReplies()
	}
}

func (t *independentTLS) sendReplies() {
	for more := true; more; {
		_, err := t.Write(nil) // sends only the replies
		t.mu.Lock()
		more = err == nil && len(t.replies) > 0
		t.sendingReplies = more
		t.mu.Unlock()
	}
}

func (t *independentTLS) partial() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rec.Partial()
}

func (t *independentTLS) Write(p []byte) (n int, err error) {
	t.writing.Lock()
	defer t.writing.Unlock()
	for {
		piece := p[n:min(len(p), n+record.MaxPayload)]
		err := t.send(func(b []byte) []byte { return t.rec.Seal(b, piece) })
		if err != nil {
			return n, err
		}
		if n += len(piece); n == len(p) {
			return n, nil
		}
	}
}

func onlyReplies(replies []byte) []byte { return replies }

// send sends the replies, and what seal appends to them. The caller holds t.writing.
func (t *independentTLS) send(seal func([]byte) []byte) error {
	records, err := t.takeRecords(seal)
	if err != nil || len(records) == 0 {
		return err
	}
	_, err = t.Conn.Write(records)
	return err
}

func (t *independentTLS) takeRecords(seal func([]byte) []byte) ([]byte, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.released {
		return nil, net.ErrClosed
	}
	records := seal(t.replies)
	t.replies = nil
	return records, nil
}

// CloseWrite sends close_notify and FIN.
func (t *independentTLS) CloseWrite() error {
	t.writing.Lock()
	defer t.writing.Unlock()
	if err := t.send(t.rec.CloseNotify); err != nil {
		return err
	}
	return t.Conn.CloseWrite()
}

// Close closes the connection. It first sends close_notify, unless a write is under way.
func (t *independentTLS) Close() (err error) {
	defer func() { err = t.Conn.Close() }() // deferred, so that it also runs after a panic
	if t.writing.TryLock() {
		defer t.writing.Unlock()
		t.Conn.SetWriteDeadline(time.Now().Add(closeNotifyTimeout))
		t.send(t.rec.CloseNotify)
	}
	return nil
}

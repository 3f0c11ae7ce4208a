package relay

import "github.com/mqedge/mqedge/proxy/relay/record"

// tlsSide encrypts and decrypts the TLS records of one socket in an event loop. It uses one of two implementations:
//
//   - Package record handles TLS 1.2 and 1.3, except for CBC suites.
//   - crypto/tls handles the rest, and everything after [Conn.UseStdRecords]. It never touches the socket. The loop puts the received bytes
//     into under.unread, and crypto/tls reads them until it gets errNoData.
//
// Both append (stage) their encrypted output to loop.staged, and the caller sends it.
type tlsSide struct {
	records *record.State // nil if crypto/tls handles the records
	std     *StdTLS
	under   *Conn // the connection that std wraps

	charged int32 // bytes charged to the memory budget for an incomplete record
}

// newRecordSide returns a tlsSide with a copy of rec. The caller must not use rec afterwards.
//
// The tlsSide and the copy share one allocation. Allocated alone, the small tlsSide would be scattered among the garbage of handshakes, and
// heap fragmentation would triple the memory that it takes.
func newRecordSide(rec *record.State) *tlsSide {
	both := &struct {
		side  tlsSide
		state record.State
	}{state: *rec}
	both.side.records = &both.state
	return &both.side
}

func (e connLayers) tlsSide() *tlsSide {
	switch {
	case e.switched != nil:
		return newRecordSide(e.switched.rec)
	case e.std != nil:
		return &tlsSide{std: e.std, under: e.conn}
	}
	return nil
}

func (e connLayers) leftOver() leftOver {
	rest := leftOver{bytes: e.conn.unread}
	e.conn.unread = nil
	if e.switched != nil {
		rest.plain, rest.err = e.switched.plain, e.switched.err
	}
	return rest
}

// useBuffersOf makes crypto/tls stage its output in l.
func (t *tlsSide) useBuffersOf(l *loop) {
	if t.under != nil {
		t.under.staged = &l.staged
	}
}

// open decrypts b, which was read from src, and forwards the payload in as few writes as possible. i is the index of src in p.sides, and
// readErr is the error of that read, if any. open returns the error that ends the TLS stream, or else readErr.
func (p *loopPair) open(src *side, i int, b []byte, readErr error) error {
	if src.tls.records == nil {
		return p.openStd(src, i, b, readErr)
	}
	l := p.owner()
	plain, err := l.decrypt(src.tls, b)
	if len(l.work.Reply) > 0 { // the reply to a KeyUpdate, or an alert
		p.write(src, l.work.Reply, 0)
		l.work.Reply = l.work.Reply[:0]
	}
	if len(plain) > 0 {
		p.forward(i, plain)
	}
	if err != nil {
		return err
	}
	return readErr
}

// openStd is open for crypto/tls.
func (p *loopPair) openStd(src *side, i int, b []byte, readErr error) error {
	t, plain, n := src.tls, p.owner().plain.take(len(b)+record.MaxRecord), 0
	t.under.unread, t.under.readErr = b, readErr
	for {
		m, err := t.std.Read(plain[n:])
		n += m
		if len(p.owner().staged) > 0 { // a reply, for example to a KeyUpdate
			p.sendStaged(src, 0)
		}
		if n > 0 && (err != nil || len(plain)-n < 16<<10) {
			p.forward(i, plain[:n])
			n = 0
		}
		switch {
		case err == errNoData:
			t.under.unread = nil // it is a slice of the loop's buffer
			t.switchRecords()
			return nil
		case err != nil:
			return truncationAsEOF(err)
		}
	}
}

// switchRecords replaces crypto/tls with package record if that is possible now; see [deferredSwitch].
func (t *tlsSide) switchRecords() {
	if rec := t.under.switchRecords(); rec != nil {
		*t = tlsSide{records: rec}
	}
}

// seal stages payload as records.
func (t *tlsSide) seal(l *loop, payload []byte) (err error) {
	if t.records != nil {
		l.staged = t.records.Seal(l.staged, payload)
		return nil
	}
	_, err = t.std.Write(payload)
	return err
}

// closeNotify stages a close_notify alert.
func (t *tlsSide) closeNotify(l *loop) {
	if t.records != nil {
		l.staged = t.records.CloseNotify(l.staged)
		return
	}
	t.under.handshake = nil // Prevent switchRecords, because package record would not know that the stream has ended.
	t.std.CloseWrite()
}

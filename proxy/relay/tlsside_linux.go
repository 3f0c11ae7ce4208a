package relay

import "github.com/mqedge/mqedge/proxy/relay/record"

// tlsSide encrypts and decrypts the TLS records of one socket in an event loop. It uses one of two implementations:
//
//   - Package record handles TLS 1.2 and 1.3, except for CBC suites.
//   - crypto/tls handles the rest, and everything after [Conn.UseStdRecords]. It never touches the socket. The loop puts the received bytes
//     into transport.unread, and crypto/tls reads them until it gets errNoData.
//
// Both append their output to loop.encrypted, and the caller sends it.
type tlsSide struct {
	records   *record.State // nil if crypto/tls handles the records
	stdTLS    *StdTLS
	transport *Conn // the connection that stdTLS wraps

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

func (t *tlsSide) usesStdTLS() bool { return t.records == nil }

// tlsSide returns nil for plain TCP.
func (layers connLayers) tlsSide() *tlsSide {
	switch {
	case layers.ownTLS != nil:
		return newRecordSide(layers.ownTLS.rec)
	case layers.stdTLS != nil:
		return &tlsSide{stdTLS: layers.stdTLS, transport: layers.conn}
	}
	return nil
}

// takeLeftOver takes the input that was read from the socket but not consumed.
func (layers connLayers) takeLeftOver() leftOver {
	rest := leftOver{bytes: layers.conn.unread}
	layers.conn.unread = nil
	if layers.ownTLS != nil {
		rest.plain, rest.err = layers.ownTLS.plain, layers.ownTLS.err
	}
	return rest
}

// useBuffersOf makes crypto/tls write to l.encrypted.
func (t *tlsSide) useBuffersOf(l *loop) {
	if t.transport != nil {
		t.transport.loopOutput = &l.encrypted
	}
}

// decryptAndForward forwards the payload of b in as few writes as possible. b was read from src, which is p.sides[i], and readErr is the
// error of that read, if any. The result is the error that ends the TLS stream, or else readErr.
func (p *loopPair) decryptAndForward(src *side, i int, b []byte, readErr error) error {
	if src.tls.usesStdTLS() {
		return p.decryptStdAndForward(src, i, b, readErr)
	}
	l := p.owner()
	plain, err := l.decrypt(src.tls, b)
	if len(l.tlsBuffers.Reply) > 0 { // the reply to a KeyUpdate, or an alert
		p.write(src, l.tlsBuffers.Reply, noPayload)
		l.tlsBuffers.Reply = l.tlsBuffers.Reply[:0]
	}
	if len(plain) > 0 {
		p.forward(i, plain)
	}
	if err != nil {
		return err
	}
	return readErr
}

func (p *loopPair) decryptStdAndForward(src *side, i int, b []byte, readErr error) error {
	t, plain, n := src.tls, p.owner().plain.take(len(b)+record.MaxRecord), 0
	t.transport.unread, t.transport.readErr = b, readErr
	for {
		m, err := t.stdTLS.Read(plain[n:])
		n += m
		if len(p.owner().encrypted) > 0 { // a reply, for example to a KeyUpdate
			p.sendEncrypted(src, noPayload)
		}
		if n > 0 && (err != nil || len(plain)-n < record.MaxPayload) {
			p.forward(i, plain[:n])
			n = 0
		}
		switch {
		case err == errNoData:
			t.transport.unread = nil // it is a slice of the loop's buffer
			t.trySwitchToOwnTLS()
			return nil
		case err != nil:
			return truncationAsEOF(err)
		}
	}
}

// trySwitchToOwnTLS replaces crypto/tls with package record if that is possible now; see [deferredSwitch].
func (t *tlsSide) trySwitchToOwnTLS() {
	if rec := t.transport.tryDeferredSwitch(); rec != nil {
		*t = tlsSide{records: rec}
	}
}

// seal appends payload to l.encrypted as records.
func (t *tlsSide) seal(l *loop, payload []byte) (err error) {
	if t.records != nil {
		l.encrypted = t.records.Seal(l.encrypted, payload)
		return nil
	}
	_, err = t.stdTLS.Write(payload)
	return err
}

// closeNotify appends that alert to l.encrypted.
func (t *tlsSide) closeNotify(l *loop) {
	if t.records != nil {
		l.encrypted = t.records.CloseNotify(l.encrypted)
		return
	}
	t.transport.interceptor = nil // This disables trySwitchToOwnTLS, because package record would not know that the stream has ended.
	t.stdTLS.CloseWrite()
}

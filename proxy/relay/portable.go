package relay

import (
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// This file relays the bytes of a pair (a client's connection and its connection to an endpoint) if the relay has no event loops.
// Each direction has its own goroutine, which borrows a buffer only while there are bytes to carry. So an idle pair holds no buffer.

// bufferSize holds the plaintext of two full TLS records (RFC 8446 section 5.1).
const bufferSize = 32 << 10

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// portablePair implements [Pair] with two goroutines.
type portablePair struct {
	pairState
	timerEntry       timer[*portablePair]
	relay            *Relay
	client, upstream connLayers
	up, down         flow           // up goes from the client to the upstream, and down goes back.
	gracefulState    *gracefulState // Nil if the pair cannot be closed gracefully.

	lastClient, lastUpstream atomic.Int64 // The tick (100 ms) at which each side last sent bytes.
	lingerUntil              atomic.Int64 // The tick at which a half-closed pair ends, or 0 without such a limit.
	running                  atomic.Int32 // The number of directions that are still running.
}

func (r *Relay) addPortable(c, u connLayers, o Options, done func(Result)) *portablePair {
	p := &portablePair{relay: r, client: c, upstream: u}
	p.pairState = newPairState(o, done)
	now := r.clock.Load()
	p.lastClient.Store(now)
	p.lastUpstream.Store(now)
	for _, layers := range []connLayers{c, u} {
		layers.conn.endAfterFailedWrite()
		layers.conn.relayed = true
		layers.conn.receiver = newReceiver(layers.conn.raw)
	}
	if o.Idle > 0 {
		r.wheel.schedule(p, now+timeoutTicks(o.Idle))
	}
	p.up = flow{
		pair: p, src: c, dst: u,
		lastReceived: &p.lastClient, in: &p.fromClient, out: &p.toUpstream,
		closed: ClientClosed, srcBroke: ClientReset, dstBroke: UpstreamReset,
	}
	p.down = flow{
		pair: p, src: u, dst: c,
		lastReceived: &p.lastUpstream, in: &p.fromUpstream, out: &p.toClient,
		closed: UpstreamClosed, srcBroke: UpstreamReset, dstBroke: ClientReset,
	}
	if o.Counters != nil {
		p.up.sharedIn, p.down.sharedOut = &o.Counters.FromClient, &o.Counters.ToClient
	}
	if o.Follow != nil {
		p.gracefulState = &gracefulState{follow: o.Follow}
	}
	p.running.Store(2)
	r.livePairs.Add(1)
	r.active.Add(1)
	go p.run(&p.up)
	go p.run(&p.down)
	return p
}

// Close implements Pair.
func (p *portablePair) Close(why Reason) {
	p.setReason(why, nil)
	if p.gracefulState != nil {
		p.gracefulState.cancel()
	}
	p.interrupt(time.Now().Add(p.relay.grace.toClosePair))
}

// interrupt ends reads at once. Writes stop waiting at the given time.
func (p *portablePair) interrupt(writeBy time.Time) {
	past := time.Unix(1, 0)
	for _, layers := range []connLayers{p.client, p.upstream} {
		layers.conn.SetWriteDeadline(writeBy)
		layers.conn.SetReadDeadline(past)
	}
}

func (p *portablePair) run(f *flow) {
	f.run()
	if p.running.Add(-1) > 0 {
		return
	}
	p.relay.wheel.remove(p)
	p.client.close(!p.down.discard)
	p.upstream.close(!p.up.discard)
	p.relay.livePairs.Add(-1)
	p.done(p.result(p.measureSilences()))
	p.relay.active.Done()
}

// linger is called when one direction has ended. It gives the other direction at most limit more ticks. 0 means no limit.
func (p *portablePair) linger(limit int32) {
	if limit == 0 {
		return
	}
	until := p.relay.clock.Load() + int64(limit)
	if old := p.lingerUntil.Load(); old != 0 && old <= until {
		return
	}
	p.lingerUntil.Store(until)
	p.relay.wheel.schedule(p, p.nextDeadline())
}

func (p *portablePair) timer() *timer[*portablePair] { return &p.timerEntry }

// check is the timer wheel's callback. It enforces the pair's timeouts.
func (p *portablePair) check(now int64) (nextCheck int64) {
	due := p.expiryTick(p.lastClient.Load(), p.lastUpstream.Load(), p.lingerUntil.Load())
	if due != 0 && now >= due {
		p.Close(IdleTimeout) // If the pair is lingering, it keeps the reason that it has already.
		return noDeadline
	}
	p.checkGracefulDeadline(now)
	return p.nextDeadline()
}

// nextDeadline returns the tick of the pair's earliest timeout, or 0 if it has none.
func (p *portablePair) nextDeadline() int64 {
	due := p.expiryTick(p.lastClient.Load(), p.lastUpstream.Load(), p.lingerUntil.Load())
	if p.gracefulState != nil {
		due = earlier(due, p.gracefulState.deadline())
	}
	return due
}

// receiver reads from a socket through Go's netpoller without holding a buffer
// while it waits.
type receiver struct {
	raw syscall.RawConn
	try func(fd uintptr) bool // tryReceive as a func value, which is allocated only once.
	buf *[bufferSize]byte     // Borrowed from buffers, or nil while the receiver waits.
	n   int
	err error
}

func newReceiver(raw syscall.RawConn) *receiver {
	r := &receiver{raw: raw}
	r.try = r.tryReceive
	return r
}

// receive waits for bytes and returns them; they are valid until release. At the end of the stream it returns io.EOF.
func (r *receiver) receive() ([]byte, error) {
	if err := r.raw.Read(r.try); err != nil {
		return nil, err
	}
	if r.err != nil {
		return nil, r.err
	}
	if r.n == 0 {
		return nil, io.EOF
	}
	return r.buf[:r.n], nil
}

// tryReceive is the callback for [syscall.RawConn.Read]. It returns false if the socket has no bytes yet.
func (r *receiver) tryReceive(fd uintptr) bool {
	if r.buf == nil {
		r.buf = buffers.Get().(*[bufferSize]byte)
	}
	for {
		n, err := syscall.Read(int(fd), r.buf[:])
		switch {
		case err == syscall.EINTR:
			continue
		case err == syscall.EAGAIN:
			r.release()
			return false
		case err != nil:
			r.n, r.err = 0, os.NewSyscallError("read", err)
			return true
		}
		r.n = n
		return true
	}
}

func (r *receiver) release() {
	if r.buf != nil {
		buffers.Put(r.buf)
		r.buf = nil
	}
}

// flow is one direction of a pair.
type flow struct {
	pair         *portablePair
	src, dst     connLayers
	lastReceived *atomic.Int64
	in, out      *atomic.Uint64 // The bytes read from src, and written to dst.

	sharedIn, sharedOut *Counter // The same counts in Options.Counters, or nil.

	closed, srcBroke, dstBroke Reason // The pair's reason if src ends, if src fails, and if dst fails.

	// discard is set when a write to dst has failed. The flow then reads and drops what src still sends, so that src can end normally.
	discard bool
}

// from returns which side of the pair src is: client or upstream.
func (f *flow) from() int {
	if f == &f.pair.up {
		return client
	}
	return upstream
}

// run copies until src has ended or the pair is closed, and then ends the stream to dst.
func (f *flow) run() {
	err := f.copy()
	f.src.conn.receiver.release()
	p := f.pair
	switch {
	case errors.Is(err, io.EOF):
		p.setEnding(ending{reason: f.closed, silence: p.measureSilences()})
		p.linger(p.options.linger)
	case isTimeout(err): // Close has interrupted the read, and has set the reason.
	default:
		p.setEnding(ending{reason: f.srcBroke, err: err, silence: p.measureSilences()})
		p.linger(int32(timeoutTicks(p.relay.grace.afterError)))
	}
	closingGracefully := p.sendFinalIfDue(f)
	if !f.discard {
		f.dst.closeWrite()
	}
	if closingGracefully {
		f.drain()
	}
}

// copy forwards bytes until src ends, and returns the error that has ended src. It never returns nil.
func (f *flow) copy() error {
	c := f.src.conn
	f.dst.conn.sendQueued() // After an error, the next write fails too.
	if err := f.forwardReceived(); err != nil {
		return err
	}
	for {
		b, err := c.receiver.receive()
		c.unread, c.readErr = b, err
		if isTimeout(err) {
			return err
		}
		if err := f.forwardReceived(); err != nil {
			return err
		}
		c.receiver.release()
	}
}

// forwardReceived forwards the bytes that have been received so far, after decrypting them if src has TLS. The first call also forwards
// bytes that arrived together with the handshake.
func (f *flow) forwardReceived() error {
	c := f.src.conn
	if f.src.stdTLS == nil {
		if len(c.unread) > 0 {
			f.forward(c.unread)
			c.unread = nil
		}
		return c.readErr
	}
	buf := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(buf)
	for {
		n, err := f.src.stdTLS.Read(buf[:])
		if n > 0 {
			f.forward(buf[:n])
		}
		switch {
		case err == errNoData: // crypto/tls has consumed c.unread.
			return nil
		case err != nil:
			return truncationAsEOF(err)
		}
	}
}

// truncationAsEOF treats a FIN without a TLS close_notify as an ordinary end, because many devices end their connections like this. That
// is safe for MQTT: each packet states its length, so the receiver notices a truncated packet.
func truncationAsEOF(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return io.EOF
	}
	return err
}

func (f *flow) forward(b []byte) {
	if f.pair.gracefulState != nil {
		if b = f.pair.feedFollower(f.from(), b); len(b) == 0 {
			return
		}
	}
	f.lastReceived.Store(f.pair.relay.clock.Load())
	f.in.Add(uint64(len(b)))
	if f.sharedIn != nil {
		f.sharedIn.Add(uint64(len(b)))
	}
	f.deliver(b)
}

func (f *flow) deliver(b []byte) {
	if f.discard {
		return
	}
	n, err := f.dst.Write(b)
	f.out.Add(uint64(n))
	if f.sharedOut != nil {
		f.sharedOut.Add(uint64(n))
	}
	if err == nil {
		return
	}
	f.discard = true
	if !isTimeout(err) {
		f.pair.setEnding(ending{reason: f.dstBroke, err: err, silence: f.pair.measureSilences()})
		f.pair.linger(int32(timeoutTicks(f.pair.relay.grace.afterError)))
	}
}

// writeEvenIfLate writes p. If the deadline has passed, it still writes as much as the socket accepts without waiting, as an event loop
// does. Otherwise a write that begins late on a busy host would fail, although the peer is reading.
func (c *Conn) writeEvenIfLate(p []byte) (int, error) {
	n, err := c.writePolled(p)
	if !isTimeout(err) {
		return n, err
	}
	_ = c.raw.Control(func(fd uintptr) { // If either call fails, the timeout remains the result.
		accepted, _ := syscall.Write(int(fd), p[n:])
		n += max(accepted, 0)
	})
	if n < len(p) {
		return n, err
	}
	return n, nil
}

// isTimeout reports whether a deadline that the relay has set has passed. It is false for ETIMEDOUT, which means that the kernel has given
// up the connection.
func isTimeout(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) }

func (layers connLayers) Write(p []byte) (int, error) {
	if layers.stdTLS != nil {
		return layers.stdTLS.Write(p)
	}
	return layers.conn.Write(p)
}

// closeWrite ends the stream: with close_notify if there is TLS (RFC 8446 section 6.1), then FIN.
func (layers connLayers) closeWrite() {
	if layers.stdTLS != nil {
		layers.stdTLS.CloseWrite()
	}
	layers.conn.CloseWrite()
}

// close ends both directions, with a close_notify if there is TLS. complete is false if bytes for the peer were dropped. close then
// resets the connection, because after a FIN the peer would believe that it has received everything.
func (layers connLayers) close(complete bool) {
	switch {
	case !complete:
		layers.conn.Reset()
	case layers.stdTLS != nil:
		layers.stdTLS.Close()
	default:
		layers.conn.Close()
	}
}

func (p *portablePair) measureSilences() silences {
	now := p.relay.clock.Load()
	s := silences{client: ticksToDuration(now - p.lastClient.Load())}
	if clientIsBehind := p.fromUpstream.Load() > p.toClient.Load(); !clientIsBehind {
		s.upstream = ticksToDuration(now - p.lastUpstream.Load())
	}
	return s
}

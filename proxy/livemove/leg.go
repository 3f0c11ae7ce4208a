package livemove

import (
	"errors"
	"io"

	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

// maxLegBacklog leaves room for what a node sends between its last response and its end, so that a slow client does not delay the move.
const maxLegBacklog = 256 << 10

// leg is one stream of a driver. It implements [relay.Handler].
type leg struct {
	driver   *driver
	peer     takeover.Peer
	stream   relay.Stream   // nil until an endpoint has taken the session over
	frames   *ws.Decoder    // nil without WebSocket
	endpoint reach.Endpoint // what to release when the stream has ended; zero if that belongs to the client's connection

	received   []byte // and not used yet
	read, sent uint64

	closed bool  // nothing more is received or written
	told   bool  // the state machine knows that
	gone   bool  // the socket is closed
	err    error // why, as in Ended
}

func (d *driver) newLeg(peer takeover.Peer) *leg {
	l := &leg{driver: d, peer: peer}
	if d.options.Login.Upgrade != nil {
		l.frames = ws.NewDecoder(peer == takeover.Client)
	}
	return l
}

func (l *leg) begin(s relay.Stream) relay.Handler {
	l.stream = s
	s.Pause(true)
	if l.closed {
		s.Close()
	}
	return l
}

func (l *leg) Receive(b []byte) {
	l.read += uint64(len(b))
	if l.peer == takeover.Client {
		l.counters().FromClient.Add(uint64(len(b)))
	}
	t := l.driver.translator
	if l.peer != takeover.Client || t == nil {
		l.received = append(l.received, b...)
		return
	}
	var err error
	l.driver.guard(func() { l.received, err = t.FromClient(l.received, b) })
	if err != nil && !l.closed {
		l.err = err
		l.close()
	}
}

func (l *leg) Drained() {}

func (l *leg) Ended(err error) {
	if !l.closed {
		l.err = err
	}
	l.closed, l.gone = true, true
	l.endpoint.Release()
}

func (l *leg) counters() *relay.Counters { return l.driver.options.Counters }

// isFull reports whether so much waits for the peer that nothing more may be read for it.
func (l *leg) isFull() bool { return l.stream != nil && l.stream.Backlog() > maxLegBacklog }

func (l *leg) close() {
	l.closed = true
	switch {
	case l.gone:
		l.endpoint.Release() // It may have been given the old endpoint after its end.
	case l.stream != nil:
		l.stream.Close()
	}
}

// ending returns why the connection ends, if this leg is the cause.
func (l *leg) ending(closed, reset relay.Reason) relay.Result {
	if l.err == nil || errors.Is(l.err, io.EOF) {
		return relay.Result{Reason: closed}
	}
	return relay.Result{Reason: reset, Err: l.err}
}

// write sends bytes. If the translator ends the stream to the client, the endpoint has disconnected it and closes too.
func (l *leg) write(b []byte) {
	if t := l.driver.translator; t != nil && l.peer == takeover.Client {
		b, _ = t.FromServer(nil, b)
	}
	if len(b) == 0 || l.closed || l.stream == nil {
		return
	}
	l.stream.Write(b)
	l.sent += uint64(len(b))
	if l.peer == takeover.Client {
		l.counters().ToClient.Add(uint64(len(b)))
	}
}

// show passes bytes of the client, or else bytes for it, to a follower, and counts their messages.
func (l *leg) show(f Packets, ofClient bool, b []byte) {
	if ofClient {
		messages, _ := f.FromClient(b)
		l.counters().MessagesFromClient.Add(uint64(messages))
		return
	}
	messages, _ := f.FromServer(b)
	l.counters().MessagesToClient.Add(uint64(messages))
}

// forward relays the first n bytes of what was received.
func (l *leg) forward(to *leg, n int) {
	l.show(l.driver.follower, l.peer == takeover.Client, l.received[:n])
	to.write(l.received[:n])
	l.received = l.received[n:]
}

func (l *leg) forwardAll(to *leg) { l.forward(to, len(l.received)) }

func (l *leg) forwardUntil(to *leg, atBoundary func() bool, skippable func() int) {
	for len(l.received) > 0 && !atBoundary() {
		l.forward(to, min(max(skippable(), 1), len(l.received)))
	}
}

// feed passes what was received to the state machine, which shows it to the session.
func (l *leg) feed() {
	d, packets := l.driver, l.received
	l.received = nil
	if l.peer == takeover.Client {
		l.show(d.follower.packets, true, packets)
	}
	if l.frames != nil {
		var pongs []byte
		var ok bool
		packets, pongs, ok = l.frames.Decode(packets)
		l.write(pongs)
		if !ok && !l.closed {
			l.close()
		}
	}
	if len(packets) > 0 {
		d.machine.Receive(l.peer, packets)
	}
	if l.closed && !l.told {
		l.told = true
		d.machine.Closed(l.peer)
	}
}

// writePackets sends output of the state machine.
func (l *leg) writePackets(b []byte) {
	switch {
	case len(b) == 0:
		return
	case l.frames != nil && l.peer == takeover.Client:
		b = ws.AppendFrame(nil, b)
	case l.frames != nil:
		b = ws.AppendClientFrame(nil, b)
	}
	if l.peer == takeover.Client {
		l.show(l.driver.follower.packets, false, b)
	}
	l.write(b)
}

// stopDecoding prepares another leg for the frames of l as they come, which may be in the middle of one.
func (l *leg) stopDecoding(to *leg) {
	if l.frames == nil {
		return
	}
	b := l.frames.Remainder()
	if to.peer == takeover.Client {
		l.show(l.driver.follower.packets, false, b)
	}
	to.write(b)
}

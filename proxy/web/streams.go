package web

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
)

// net/http starts a goroutine for each HTTP/2 request as fast as it can read them. A request is "uncharged" until its handler has charged
// it to the memory budget, or has ended. A flood of uncharged requests could use up the memory. So mqedge stops reading from a
// connection while it has maxUncharged of them.

const (
	maxUncharged = 2
	// handlerDelay is how long to wait for a request's handler to start, before assuming that net/http has rejected the request.
	handlerDelay = 250 * time.Millisecond
)

// streamGate applies backpressure to the requests and the uploads of an HTTP/2 connection. A nil gate does nothing.
type streamGate struct {
	uncharged chan struct{} // A semaphore with one token for each uncharged request.
	handlers  atomic.Int32  // Running handlers that have not charged their request.
	uploads   *uploads

	// Only the reader of the connection uses these:
	header     []byte // The header of the next frame, as far as it has arrived.
	skip       int    // How many bytes are still to come before that header.
	lastStream uint32 // The stream id of the latest request.
}

func newStreamGate(u *uploads) *streamGate {
	return &streamGate{uncharged: make(chan struct{}, maxUncharged), uploads: u, skip: len(http2.ClientPreface)}
}

// throttle must see all bytes from the client before net/http does. It blocks until the new requests and DATA frames in p are allowed.
func (g *streamGate) throttle(p []byte) {
	for g != nil && len(p) > g.skip {
		p = p[g.skip:]
		n := min(frameHeaderSize-len(g.header), len(p))
		g.header = append(g.header, p[:n]...)
		g.skip, p = 0, p[n:]
		if len(g.header) < frameHeaderSize {
			return
		}
		const reservedBit = 1 << 31
		length := int(binary.BigEndian.Uint32(g.header) >> 8) // 24 bits
		stream := binary.BigEndian.Uint32(g.header[5:]) &^ reservedBit
		switch kind := http2.FrameType(g.header[3]); {
		case kind == http2.FrameHeaders && stream > g.lastStream:
			g.lastStream = stream
			g.acquireToken()
		case kind == http2.FrameData:
			g.uploads.waitAndCharge(length)
		}
		g.header, g.skip = g.header[:0], length
	}
	if g != nil {
		g.skip -= len(p)
	}
}

// acquireToken waits until another uncharged request is allowed. A request that the budget has refused keeps its token until its handler
// ends. If the client does not read, that may take until the connection closes.
func (g *streamGate) acquireToken() {
	for {
		select {
		case g.uncharged <- struct{}{}:
			return
		default: // no timer is needed in the usual case
		}
		select {
		case g.uncharged <- struct{}{}:
			return
		case <-time.After(handlerDelay):
			// If no handler runs, the tokens belong to requests that net/http has rejected.
			for g.handlers.Load() == 0 && g.releaseToken() {
			}
		}
	}
}

func (g *streamGate) releaseToken() bool {
	select {
	case <-g.uncharged:
		return true
	default:
		return false
	}
}

func (g *streamGate) handlerStarted() {
	if g != nil {
		g.handlers.Add(1)
	}
}

// allowNextRequest is called when a handler has charged its request, or ends uncharged.
func (g *streamGate) allowNextRequest() {
	if g != nil {
		g.handlers.Add(-1)
		g.releaseToken()
	}
}

package web

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
)

// net/http starts a goroutine for each HTTP/2 request as fast as it can read them, and each holds memory before its handler can charge or
// refuse it. So a connection is not read further while it has a few requests that are not charged.

const (
	maxUncharged = 2
	// handlerDelay is how long a handler may take to start. net/http starts none for a request that it rejects.
	handlerDelay = 250 * time.Millisecond
)

// streamGate slows down the requests and the uploads of an HTTP/2 connection. A nil gate does nothing.
type streamGate struct {
	uncharged chan struct{} // has a value for each such request
	handlers  atomic.Int32  // that run without a charge
	uploads   *uploads

	// Only the reader of the connection uses these:
	header     []byte // of the next frame, as far as it has come
	skip       int    // bytes before it
	lastStream uint32
}

func newStreamGate(u *uploads) *streamGate {
	return &streamGate{uncharged: make(chan struct{}, maxUncharged), uploads: u, skip: len(http2.ClientPreface)}
}

// pass is called with all bytes from the client before net/http gets them. It may wait.
func (g *streamGate) pass(p []byte) {
	for g != nil && len(p) > g.skip {
		p = p[g.skip:]
		n := min(frameHeader-len(g.header), len(p))
		if g.header, g.skip, p = append(g.header, p[:n]...), 0, p[n:]; len(g.header) < frameHeader {
			return
		}
		length, stream := int(binary.BigEndian.Uint32(g.header)>>8), binary.BigEndian.Uint32(g.header[5:])&^(1<<31)
		switch kind := http2.FrameType(g.header[3]); {
		case kind == http2.FrameHeaders && stream > g.lastStream:
			g.lastStream = stream
			g.awaitTurn()
		case kind == http2.FrameData:
			g.uploads.await(length)
		}
		g.header, g.skip = g.header[:0], length
	}
	if g != nil {
		g.skip -= len(p)
	}
}

// awaitTurn waits until there may be another request. A refusal that the client does not read delays it until the connection closes.
func (g *streamGate) awaitTurn() {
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
			for g.handlers.Load() == 0 && g.free() {
			}
		}
	}
}

// free removes a request from those that are not charged, and reports whether there was one.
func (g *streamGate) free() bool {
	select {
	case <-g.uncharged:
		return true
	default:
		return false
	}
}

// enter is called when a handler starts.
func (g *streamGate) enter() {
	if g != nil {
		g.handlers.Add(1)
	}
}

// leave is called when a handler has charged its request, or ends without that.
func (g *streamGate) leave() {
	if g != nil {
		g.handlers.Add(-1)
		g.free()
	}
}

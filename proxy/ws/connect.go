package ws

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// ErrClosed is returned if a close frame came before the packet was complete.
var ErrClosed = errors.New("the WebSocket was closed before the first packet was complete")

// maxFrameOverhead is how many bytes of frame headers and pings may come in addition to the limit for the first packet. A client that sends
// each byte in a frame of its own adds six header bytes per byte, and may be refused for that.
const maxFrameOverhead = 1 << 10

// ReadConnect reads a client's frames until a CONNECT packet of at most limit bytes is complete; it may span several frames. rest is what
// ReadRequest has read after the request, and ReadConnect takes ownership of it.
//
// It also returns all received bytes from the first frame on, to be forwarded unchanged. They may end within a frame. Pings among them are
// left for the endpoint to answer. [CloseCode] turns an error into the close code for the client.
func ReadConnect(r io.Reader, rest []byte, limit int) (mqtt.Connect, []byte, error) {
	p := payloadReader{src: r, raw: rest, limit: limit + maxFrameOverhead, frames: frameParser{flags: sentByClient}}
	c, _, err := mqtt.ReadConnect(&p, nil, limit)
	return c, p.raw, err
}

// ReadConnack is like ReadConnect, for an endpoint's frames with its CONNACK. level is the client's MQTT protocol level, and rest comes
// from ReadAccepted. The returned bytes are for the client.
func ReadConnack(r io.Reader, rest []byte, level byte, limit int) (mqtt.Connack, []byte, error) {
	p := payloadReader{src: r, raw: rest, limit: limit + maxFrameOverhead}
	c, _, err := mqtt.ReadConnack(&p, nil, level, limit)
	return c, p.raw, err
}

// CloseCode returns the code with which to close a client's connection after ReadConnect returned err.
func CloseCode(err error) uint16 {
	switch {
	case errors.Is(err, ErrClosed):
		return CloseNormal
	case errors.Is(err, ErrText):
		return CloseUnsupportedData
	case errors.Is(err, mqtt.ErrTooLarge):
		return CloseTooBig
	case errors.Is(err, ErrProtocol), errors.Is(err, mqtt.ErrNotConnect), errors.Is(err, mqtt.ErrMalformed):
		return CloseProtocolError
	}
	return ClosePolicyViolation
}

// payloadReader reads the unmasked payload of the frames in src, and keeps all received bytes in raw.
type payloadReader struct {
	src    io.Reader
	raw    []byte
	parsed int // how many bytes of raw have been parsed
	limit  int // the maximum length of raw
	frames frameParser
}

func (r *payloadReader) Read(p []byte) (int, error) {
	for {
		if beforeFirstFrame := r.parsed == 0; beforeFirstFrame {
			r.dropEmptyLines()
		}
		for r.parsed < len(r.raw) {
			part := r.raw[r.parsed:]
			part = part[:min(len(part), len(p))] // so that its payload fits into p
			payload, left := r.frames.next(part)
			r.parsed += len(part) - len(left)
			if r.frames.broken() {
				return 0, r.frames.err()
			}
			if r.frames.state == closed {
				return 0, ErrClosed
			}
			if len(payload) > 0 {
				return r.frames.unmask(p, payload), nil
			}
		}
		if err := r.receive(); err != nil {
			return 0, err
		}
	}
}

// dropEmptyLines removes surplus line ends after the HTTP head, which devices may send if they write the head with println. No valid frame
// begins with CR or LF. The dropped bytes count towards the limit.
func (r *payloadReader) dropEmptyLines() {
	rest := bytes.TrimLeft(r.raw, "\r\n")
	r.limit -= len(r.raw) - len(rest)
	r.raw = rest
}

func (r *payloadReader) receive() error {
	if len(r.raw) >= r.limit {
		return fmt.Errorf("%w: more than %d bytes of frames", mqtt.ErrTooLarge, r.limit)
	}
	if len(r.raw) == cap(r.raw) {
		r.raw = slices.Grow(r.raw, max(len(r.raw), 512))
	}
	n, err := r.src.Read(r.raw[len(r.raw):min(cap(r.raw), r.limit)])
	r.raw = r.raw[:len(r.raw)+n]
	switch {
	case n > 0:
		return nil // The next Read returns the error again.
	case err == io.EOF && len(r.raw) > 0:
		return io.ErrUnexpectedEOF
	}
	return err
}

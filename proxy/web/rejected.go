package web

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/reason"
)

// net/http rejects a malformed request without calling the handler, and has no hook that reports this. Operators should still find such
// requests in the access log, so each connection watches the bytes that net/http writes. For example, an HTTP/1 response that no handler
// has caused must be a rejection.

// rejected counts and logs a request that never reached the handler. Its method, host and path are unknown.
func (c *Conn) rejected(status int, reason string, err error) {
	c.endWaitForFirstRequest()
	c.server.Count(status)
	c.client.Owner.Log(accesslog.Record{Status: status, Reason: reason}, err)
}

// logRejections must be called with all bytes for the client, before they are sent.
func (c *Conn) logRejections(p []byte) {
	if c.frameWatcher != nil {
		c.frameWatcher.watch(p)
		return
	}
	c.mu.Lock()
	fromNetHTTP := !c.handledOrLogged
	c.handledOrLogged = true // Log a rejection only once.
	c.mu.Unlock()
	if !fromNetHTTP {
		return
	}
	c.mustLinger.Store(true) // Closing with unread input could destroy the response.
	// The status line is, for example, "HTTP/1.1 400 Bad Request: missing required Host header".
	line, _, _ := strings.Cut(string(p[:min(len(p), 200)]), "\r")
	if parts := strings.SplitN(line, " ", 3); len(parts) == 3 {
		status, _ := strconv.Atoi(parts[1])
		c.rejected(status, reason.BadRequest, errors.New("the request is not valid HTTP/1: "+parts[2]))
	}
}

// frameHeaderSize is the size of the header of an HTTP/2 frame (RFC 9113 section 4.1).
const frameHeaderSize = 9

// The watcher reads only the beginning of a payload (RFC 9113 sections 6.4, 6.8 and 6.9).
const (
	numberSize     = 4              // An error code, a stream id and an increment of a window all have this size.
	watchedPayload = 2 * numberSize // GOAWAY has its error code after a stream id.
)

// frameWatcher finds rejections among the HTTP/2 frames that are sent to a client. A rejection is a status 400 or 431 that the handler has
// not sent, or an RST_STREAM or GOAWAY frame that reports a violation of the protocol. The watcher needs no lock, because only one
// goroutine writes frames at a time.
type frameWatcher struct {
	rejected       func(status int, reason string, err error)
	onWindowUpdate func(n int)  // Gets each connection-level increment, from which [uploads] tracks buffered bodies.
	expected       atomic.Int32 // The handler's own 400 and 431 responses that the watcher has not seen yet.
	decoder        *hpack.Decoder

	stopped bool // A write has failed, so it is no longer known where frames begin.

	start []byte // The beginning of the current frame: its header, and up to watchedPayload bytes.
	left  int    // The number of payload bytes of the current frame that are still to come.
}

func newFrameWatcher(rejected func(int, string, error), onWindowUpdate func(int)) *frameWatcher {
	w := &frameWatcher{rejected: rejected, onWindowUpdate: onWindowUpdate}
	// 4096 is the default size of the HPACK table, which net/http does not exceed.
	w.decoder = hpack.NewDecoder(4096, func(f hpack.HeaderField) {
		if f.Name != ":status" {
			return
		}
		status, _ := strconv.Atoi(f.Value)
		if isRejection(status) && w.expected.Add(-1) < 0 {
			w.expected.Add(1)
			rejected(status, reason.BadRequest, errors.New("the request is not valid HTTP/2: "+http.StatusText(status)))
		}
	})
	return w
}

func isRejection(status int) bool {
	return status == http.StatusBadRequest || status == http.StatusRequestHeaderFieldsTooLarge
}

// expectHandlerStatus announces the handler's status, so that the watcher does not take it for a rejection by net/http. w may be nil.
func (w *frameWatcher) expectHandlerStatus(status int) {
	if w != nil && isRejection(status) {
		w.expected.Add(1)
	}
}

// stop ends the watching after a failed or short write. After such a write, net/http drops or repeats the rest of a frame and continues to
// write. The watcher would then take the bytes of a body for frame headers. w may be nil.
func (w *frameWatcher) stop() {
	if w != nil {
		w.stopped = true
	}
}

func (w *frameWatcher) watch(p []byte) {
	if w.stopped {
		return
	}
	for len(p) > 0 {
		if missing := frameHeaderSize - len(w.start); missing > 0 {
			n := min(missing, len(p))
			if w.start, p = append(w.start, p[:n]...), p[n:]; n < missing {
				return
			}
			w.left = int(binary.BigEndian.Uint32(w.start) >> 8)
		}
		n := min(w.left, len(p))
		switch http2.FrameType(w.start[3]) {
		case http2.FrameHeaders, http2.FrameContinuation: // net/http sends these frames without padding and priority.
			w.decoder.Write(p[:n])
		case http2.FrameRSTStream, http2.FrameGoAway, http2.FrameWindowUpdate:
			wanted := frameHeaderSize + watchedPayload - len(w.start)
			w.start = append(w.start, p[:min(n, wanted)]...)
		}
		if w.left, p = w.left-n, p[n:]; w.left == 0 {
			w.frameEnded()
		}
	}
}

func (w *frameWatcher) frameEnded() {
	kind, flags, payload := http2.FrameType(w.start[3]), http2.Flags(w.start[4]), w.start[frameHeaderSize:]
	stream := binary.BigEndian.Uint32(w.start[5:])
	w.start = w.start[:0]
	switch kind {
	case http2.FrameWindowUpdate:
		if stream == 0 && len(payload) >= numberSize {
			w.onWindowUpdate(int(binary.BigEndian.Uint32(payload)))
		}
		return
	case http2.FrameHeaders, http2.FrameContinuation:
		if flags.Has(http2.FlagHeadersEndHeaders) {
			w.decoder.Close()
		}
		return
	case http2.FrameGoAway:
		payload = payload[min(numberSize, len(payload)):] // Skip the id of the last stream.
	case http2.FrameRSTStream:
	default:
		return
	}
	if len(payload) < numberSize {
		return
	}
	switch code := http2.ErrCode(binary.BigEndian.Uint32(payload)); code {
	case http2.ErrCodeProtocol, http2.ErrCodeFrameSize, http2.ErrCodeCompression, http2.ErrCodeFlowControl:
		w.rejected(http.StatusBadRequest, reason.BadRequest, violation(kind, code))
	}
}

// violation describes the error code of an RST_STREAM or GOAWAY frame. In GOAWAY, two codes are ambiguous: net/http also sends them,
// instead of status 431, if a header is far too large or has one oversized field.
func violation(kind http2.FrameType, code http2.ErrCode) error {
	mayBeTooLarge := kind == http2.FrameGoAway && (code == http2.ErrCodeProtocol || code == http2.ErrCodeCompression)
	if mayBeTooLarge {
		return fmt.Errorf("the request is not valid HTTP/2, or its header is too large: %v", code)
	}
	return fmt.Errorf("the request is not valid HTTP/2: %v", code)
}

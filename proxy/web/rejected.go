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

// net/http rejects malformed requests without calling the handler, and has no hook for that. So that operators learn of them, a
// connection watches what net/http writes.

// rejected logs a request that the handler has not got. Nothing of it is known.
func (c *Conn) rejected(status int, reason string, err error) {
	c.begin()
	c.server.Count(status)
	c.client.Owner.Log(accesslog.Record{Status: status, Reason: reason}, err)
}

// watchOutput is called with all bytes before they are sent.
func (c *Conn) watchOutput(p []byte) {
	if c.frames != nil {
		c.frames.watch(p)
		return
	}
	c.mu.Lock()
	own := !c.handled
	c.handled = true
	c.mu.Unlock()
	if !own {
		return
	}
	c.unread.Store(true)
	line, _, _ := strings.Cut(string(p[:min(len(p), 200)]), "\r") // such as HTTP/1.1 400 Bad Request: missing required Host header
	if parts := strings.SplitN(line, " ", 3); len(parts) == 3 {
		status, _ := strconv.Atoi(parts[1])
		c.rejected(status, reason.BadRequest, errors.New("the request is not valid HTTP/1: "+parts[2]))
	}
}

// frameHeader is the size of the header of an HTTP/2 frame (RFC 9113 section 4.1).
const frameHeader = 9

// The watcher reads only the beginning of a payload (RFC 9113 sections 6.4, 6.8 and 6.9).
const (
	numberSize     = 4              // An error code, a stream id and an increment of a window all have this size.
	watchedPayload = 2 * numberSize // GOAWAY has its error code after a stream id.
)

// frameWatcher finds rejections among the HTTP/2 frames to a client: a status 400 or 431 that the handler has not sent, and errors
// of streams and of the connection. Only one goroutine writes frames at a time.
type frameWatcher struct {
	rejected func(status int, reason string, err error)
	granted  func(n int)  // is told of each update of the connection's window
	expected atomic.Int32 // responses of the handler with such a status that have not passed yet
	fields   *hpack.Decoder

	stopped bool // A write has failed, so it is no longer known where frames begin.

	start []byte // of the current frame: its header, and the bytes up to an error code
	left  int    // bytes of its payload that have not passed
}

func newFrameWatcher(rejected func(int, string, error), granted func(int)) *frameWatcher {
	w := &frameWatcher{rejected: rejected, granted: granted}
	w.fields = hpack.NewDecoder(4096, func(f hpack.HeaderField) { // the default size of the table, which net/http does not exceed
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

// expect is called before the handler sends a status. w may be nil.
func (w *frameWatcher) expect(status int) {
	if w != nil && isRejection(status) {
		w.expected.Add(1)
	}
}

// stop is called after a failed or short write. net/http then drops or repeats the rest of a frame and continues to write, so that the
// watcher would take the bytes of a body for frames. w may be nil.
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
		if missing := frameHeader - len(w.start); missing > 0 {
			n := min(missing, len(p))
			if w.start, p = append(w.start, p[:n]...), p[n:]; n < missing {
				return
			}
			w.left = int(binary.BigEndian.Uint32(w.start) >> 8)
		}
		n := min(w.left, len(p))
		switch http2.FrameType(w.start[3]) {
		case http2.FrameHeaders, http2.FrameContinuation: // net/http sends them without padding and priority
			w.fields.Write(p[:n])
		case http2.FrameRSTStream, http2.FrameGoAway, http2.FrameWindowUpdate:
			wanted := frameHeader + watchedPayload - len(w.start)
			w.start = append(w.start, p[:min(n, wanted)]...)
		}
		if w.left, p = w.left-n, p[n:]; w.left == 0 {
			w.frameEnded()
		}
	}
}

func (w *frameWatcher) frameEnded() {
	kind, flags, payload := http2.FrameType(w.start[3]), http2.Flags(w.start[4]), w.start[frameHeader:]
	stream := binary.BigEndian.Uint32(w.start[5:])
	w.start = w.start[:0]
	switch kind {
	case http2.FrameWindowUpdate:
		if stream == 0 && len(payload) >= numberSize {
			w.granted(int(binary.BigEndian.Uint32(payload)))
		}
		return
	case http2.FrameHeaders, http2.FrameContinuation:
		if flags.Has(http2.FlagHeadersEndHeaders) {
			w.fields.Close()
		}
		return
	case http2.FrameGoAway:
		payload = payload[min(numberSize, len(payload)):] // the last stream
	case http2.FrameRSTStream:
	default:
		return
	}
	if len(payload) < numberSize {
		return
	}
	switch code := http2.ErrCode(binary.BigEndian.Uint32(payload)); code {
	case http2.ErrCodeProtocol, http2.ErrCodeFrameSize, http2.ErrCodeCompression, http2.ErrCodeFlowControl:
		w.rejected(http.StatusBadRequest, reason.BadRequest, fmt.Errorf("the request is not valid HTTP/2: %v", code))
	}
}

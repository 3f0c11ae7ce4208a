package web

import (
	"bytes"
	"io"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/mqedge/mqedge/proxy/relay"
)

// frame returns an HTTP/2 frame, whether or not its payload suits its type.
func frame(kind http2.FrameType, flags http2.Flags, stream uint32, payload []byte) []byte {
	var out bytes.Buffer
	http2.NewFramer(&out, nil).WriteRawFrame(kind, flags, stream, payload)
	return out.Bytes()
}

// protocolError returns the frame with which net/http rejects a malformed request.
func protocolError() []byte {
	return frame(http2.FrameRSTStream, 0, 1, []byte{0, 0, 0, byte(http2.ErrCodeProtocol)})
}

// sightings is what a frameWatcher has reported.
type sightings struct {
	rejections []string
	grants     []int
}

func (s *sightings) newWatcher() *frameWatcher {
	rejected := func(_ int, _ string, err error) { s.rejections = append(s.rejections, err.Error()) }
	granted := func(n int) { s.grants = append(s.grants, n) }
	return newFrameWatcher(rejected, granted)
}

// failingConn answers every write with the same result.
type failingConn struct {
	net.Conn
	written int
	err     error
}

func (c failingConn) Write([]byte) (int, error)        { return c.written, c.err }
func (c failingConn) SetWriteDeadline(time.Time) error { return nil }

func TestBodyBytesAfterAFailedWriteAreNotReadAsFrames(t *testing.T) {
	failures := map[string]failingConn{
		"failed":                  {err: syscall.EPIPE},
		"short":                   {written: 5, err: io.ErrShortWrite},
		"short without any error": {written: 5},
	}
	bodies := map[string][]byte{
		"a reset without a code": frame(http2.FrameRSTStream, 0, 0, nil),
		"a rejection":            protocolError(),
	}
	for failure, conn := range failures {
		for content, body := range bodies {
			t.Run(failure+"/"+content, func(t *testing.T) {
				var seen sightings
				w := &wire{Conn: conn, parent: &Conn{server: new(Server), frameWatcher: seen.newWatcher(), client: Client{Counters: new(relay.Counters)}}}

				// net/http drops the rest of the first frame, which is exactly as long as the header of the second.
				first := frame(http2.FrameData, 0, 1, make([]byte, 100))
				w.Write(first[:len(first)-frameHeaderSize])
				w.Write(frame(http2.FrameData, 0, 3, body))

				if len(seen.rejections) > 0 {
					t.Errorf("the body was reported as %q", seen.rejections)
				}
			})
		}
	}
}

func TestFramesThatAreTooShortForTheirTypeAreIgnored(t *testing.T) {
	minSizes := map[http2.FrameType]int{http2.FrameRSTStream: 4, http2.FrameWindowUpdate: 4, http2.FrameGoAway: 8}
	for kind, minSize := range minSizes {
		for size := range minSize {
			var seen sightings
			short := frame(kind, 0, 0, make([]byte, size))
			seen.newWatcher().watch(slices.Concat(short, protocolError()))
			if len(seen.rejections) != 1 || len(seen.grants) != 0 {
				t.Errorf("%v of %d bytes, and then a rejection: %+v", kind, size, seen)
			}
		}
	}
}

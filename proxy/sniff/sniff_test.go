package sniff

import (
	"bytes"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

func TestAHeadIsCompleteAtItsEndOrItsFirstMistake(t *testing.T) {
	for _, head := range []string{
		"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "POST /a HTTP/1.0\n\n", "GET / HTTP/1.1\nHost: a\n\r\n",
		"\x16", "SSH-2.0-OpenSSH\r\n", "GET /" + strings.Repeat("a", 96),
	} {
		h := Head{Max: 100}
		for n := range len(head) + 1 {
			if got := h.Complete([]byte(head[:n])); got != (n == len(head)) {
				t.Errorf("%q after %d bytes: complete is %v", head, n, got)
			}
		}
		if !(&Head{Max: 100}).Complete([]byte(head + "more")) {
			t.Errorf("%q in one piece is not complete", head)
		}
	}
}

// firstRequest returns the beginning of a connection, with fields in a padded HEADERS frame and a CONTINUATION frame.
func firstRequest(contentType string) []byte {
	var block bytes.Buffer
	fields := hpack.NewEncoder(&block)
	fields.WriteField(hpack.HeaderField{Name: ":path", Value: "/a.Service/Method"})
	fields.WriteField(hpack.HeaderField{Name: "content-type", Value: contentType})
	out := bytes.NewBufferString(Preface)
	frames := http2.NewFramer(out, nil)
	frames.WriteSettings()
	frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Next(5), PadLength: 3, Priority: http2.PriorityParam{Weight: 7}})
	frames.WriteContinuation(1, true, block.Bytes())
	return out.Bytes()
}

func TestTheFirstRequestShowsWhetherAClientMakesCalls(t *testing.T) {
	for contentType, want := range map[string]bool{"application/grpc": true, "application/grpc+proto": true, "application/grpc-web": false, "text/plain": false} {
		stream := firstRequest(contentType)
		for n := range len(stream) {
			if s := StartOf(stream[:n]); s.Known || s.Invalid {
				t.Fatalf("%s: known after %d of %d bytes", contentType, n, len(stream))
			}
		}
		if s := StartOf(append(stream, 0, 0, 0, 4, 1, 0, 0, 0, 0)); s != (HTTP2Start{Known: true, Call: want, Ack: len(stream)}) {
			t.Errorf("%s: %+v", contentType, s)
		}
	}
}

func FuzzStartOf(f *testing.F) {
	f.Add(firstRequest("application/grpc")[len(Preface):])
	f.Fuzz(func(t *testing.T, frames []byte) {
		if s := StartOf(append([]byte(Preface), frames...)); s.Call && !s.Known || s.Ack+frameHeader > len(Preface)+len(frames) {
			t.Errorf("%+v", s)
		}
	})
}

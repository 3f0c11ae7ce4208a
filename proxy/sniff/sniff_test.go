package sniff

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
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

// growing returns the stream so far after each of its pieces, as callers pass it.
func growing(pieces [][]byte) (beginnings [][]byte) {
	stream := slices.Concat(pieces...)
	size := 0
	for _, piece := range pieces {
		size += len(piece)
		beginnings = append(beginnings, stream[:size:size])
	}
	return beginnings
}

func FuzzStartOf(f *testing.F) {
	f.Add(firstRequest("application/grpc")[len(Preface):])
	testfuzz.Fuzz(f, func(t *testing.T, frames []byte) {
		stream := append([]byte(Preface), frames...)
		whole := StartOf(stream)
		if whole.Call && !whole.Known || whole.Ack+frameHeaderSize > len(stream) {
			t.Fatalf("%+v", whole)
		}
		for _, pieces := range testfuzz.Splits(stream) {
			for _, beginning := range growing(pieces) {
				early := StartOf(beginning)
				requestChanges := early.Known && (!whole.Known || early.Call != whole.Call)
				ackMoves := early.Ack != 0 && early.Ack != whole.Ack
				if requestChanges || ackMoves {
					t.Fatalf("after %d bytes %+v, whole %+v", len(beginning), early, whole)
				}
			}
		}
	})
}

func FuzzOpeningAndHead(f *testing.F) {
	for _, stream := range []string{"GET / HTTP/1.1\r\nHost: a\r\n\r\nbody", "POST /a HTTP/1.0\n\n", "SSH-2.0\r\n", Preface, "\x10\x00", "\x16\x03"} {
		f.Add([]byte(stream))
	}
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		const maxHead = 200
		opening := Of(stream)
		complete := (&Head{Max: maxHead}).Complete(stream)
		for _, pieces := range testfuzz.Splits(stream) {
			beginnings := growing(pieces)
			for _, beginning := range beginnings {
				if early := Of(beginning); early != Incomplete && early != opening {
					t.Fatalf("the opening is %d after %d bytes, and %d in the end", early, len(beginning), opening)
				}
			}
			head := Head{Max: maxHead}
			if got := slices.ContainsFunc(beginnings, head.Complete); got != complete {
				t.Fatalf("the head is complete in pieces: %t, whole: %t", got, complete)
			}
		}
	})
}

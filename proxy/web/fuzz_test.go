package web

import (
	"bufio"
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/relay"
)

// responses returns frames of each type that the watcher reads, with a body that looks like frames too.
func responses() []byte {
	const status400 = "\x8c" // It is in the static table of RFC 7541.
	return slices.Concat(
		frame(http2.FrameWindowUpdate, 0, 0, []byte{0, 1, 0, 0}),
		frame(http2.FrameHeaders, 0, 1, []byte(status400)),
		frame(http2.FrameContinuation, http2.FlagContinuationEndHeaders, 1, nil),
		frame(http2.FrameData, 0, 1, protocolError()),
		protocolError(),
		frame(http2.FrameGoAway, 0, 0, []byte("\x00\x00\x00\x01\x00\x00\x00\x06details")),
	)
}

// hasValidFields reports whether the header blocks can be decoded. After an error the decoder drops the rest of a piece, so the statuses
// that it finds depend on the pieces. net/http encodes the blocks itself, so this is no concern outside this test.
func hasValidFields(frames []byte) bool {
	fields := hpack.NewDecoder(4096, func(hpack.HeaderField) {})
	for len(frames) >= frameHeaderSize {
		header, _ := http2.ReadFrameHeader(bytes.NewReader(frames))
		end := min(frameHeaderSize+int(header.Length), len(frames))
		if header.Type == http2.FrameHeaders || header.Type == http2.FrameContinuation {
			if _, err := fields.Write(frames[frameHeaderSize:end]); err != nil {
				return false
			}
			if header.Flags.Has(http2.FlagHeadersEndHeaders) {
				fields.Close()
			}
		}
		frames = frames[end:]
	}
	return true
}

func FuzzFrameWatcher(f *testing.F) {
	f.Add(responses())
	f.Add([]byte("\x00\x00\x04\x07000")) // Repeated, this is a GOAWAY without an error code, which once caused a panic.
	testfuzz.Fuzz(f, func(t *testing.T, output []byte) {
		var whole sightings
		whole.newWatcher().watch(output)
		for _, pieces := range testfuzz.Splits(output) {
			var split sightings
			w := split.newWatcher()
			for _, piece := range pieces {
				w.watch(piece)
				if len(w.start) > frameHeaderSize+watchedPayload {
					t.Fatalf("%d bytes of a frame are kept", len(w.start))
				}
			}
			sameRejections := slices.Equal(split.rejections, whole.rejections) || !hasValidFields(output)
			if !sameRejections || !slices.Equal(split.grants, whole.grants) {
				t.Fatalf("in pieces %+v, whole %+v", split, whole)
			}
		}
	})
}

// requests returns the frames of a client that downloads, and then uploads.
func requests() []byte {
	const getRoot, postRoot = "\x82\x86\x84\x01\x03app", "\x83\x86\x84\x01\x03app"
	return slices.Concat(
		frame(http2.FrameSettings, 0, 0, nil),
		frame(http2.FrameHeaders, http2.FlagHeadersEndHeaders|http2.FlagHeadersEndStream, 1, []byte(getRoot)),
		frame(http2.FrameHeaders, http2.FlagHeadersEndHeaders, 3, []byte(postRoot)),
		frame(http2.FrameData, http2.FlagDataEndStream, 3, []byte("body")),
	)
}

func FuzzStreamGate(f *testing.F) {
	f.Add(requests())
	type progress struct {
		requests, skip int
		lastStream     uint32
		buffered       int64
	}
	pass := func(pieces ...[]byte) progress {
		u := newUploads(budget.New())
		g := newStreamGate(u)
		g.uncharged = make(chan struct{}, len(slices.Concat(pieces...))) // No request has to wait for a handler.
		for _, piece := range pieces {
			g.throttle(piece)
		}
		return progress{len(g.uncharged), g.skip, g.lastStream, u.buffered}
	}
	testfuzz.Fuzz(f, func(t *testing.T, frames []byte) {
		input := append([]byte(http2.ClientPreface), frames...)
		whole := pass(input)
		for _, pieces := range testfuzz.Splits(input) {
			if split := pass(pieces...); split != whole {
				t.Fatalf("in pieces %+v, whole %+v", split, whole)
			}
		}
	})
}

// FuzzConnection has net/http between the watchers of both directions. The client leaves without reading all responses, so writes fail.
func FuzzConnection(f *testing.F) {
	f.Add(requests(), true, uint16(60))
	f.Add(requests(), true, uint16(1000))
	f.Add([]byte("POST /a?b HTTP/1.1\r\nHost: app\r\nContent-Length: 4\r\n\r\nbody"), false, uint16(1000))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"), false, uint16(10))
	testfuzz.Fuzz(f, func(t *testing.T, input []byte, isHTTP2 bool, readLimit uint16) {
		if isHTTP2 {
			input = append([]byte(http2.ClientPreface), input...)
		}
		for _, r := range testfuzz.Readers(input) {
			synctest.Test(t, func(t *testing.T) { serveUntilClientLeaves(t, r, isHTTP2, int64(readLimit)) })
		}
	})
}

// serveUntilClientLeaves checks that the connection ends once, and that it returns what it has taken from the budget.
func serveUntilClientLeaves(t *testing.T, input io.Reader, isHTTP2 bool, readLimit int64) {
	b := budget.New()
	server := NewServer(slog.New(slog.DiscardHandler), b, nil)
	server.Configure(Settings{HeaderTimeout: time.Minute, IdleTimeout: time.Minute})
	near, far := net.Pipe()
	ended := make(chan struct{})
	server.Serve(Client{Conn: near, HTTP2: isHTTP2, Counters: new(relay.Counters), Owner: owner{func() { close(ended) }}})

	go io.Copy(far, input) // It ends with the connection.
	io.CopyN(io.Discard, far, readLimit)
	far.Close()
	<-ended
	<-time.After(time.Hour) // The clock is simulated. This lets the timers of net/http expire.

	for use, stats := range b.Stats() {
		if stats.Held != (budget.Amount{}) {
			t.Errorf("%v still holds %+v", use, stats.Held)
		}
	}
}

func FuzzTargetReachesTheEndpointUnchanged(f *testing.F) {
	for _, target := range []string{"/a%2Fb|c?d=%zz", "http://user@app:80/a?", "//a/b%20c|", "http://app?x", "*"} {
		f.Add(target)
	}
	testfuzz.Fuzz(f, func(t *testing.T, sent string) {
		r, err := http.ReadRequest(bufio.NewReader(strings.NewReader("GET " + sent + " HTTP/1.1\r\nHost: app\r\n\r\n")))
		if err != nil {
			return
		}
		target := Target(r)
		if !strings.HasPrefix(target, "/") {
			return // It is not forwarded.
		}
		want := target
		if path, _, _ := strings.Cut(target, "?"); strings.HasPrefix(path, "//") {
			want = encodeInvalid(path) + target[len(path):]
		}
		if got := urlOf(target).RequestURI(); got != want {
			t.Errorf("%q is forwarded as %q, want %q", sent, got, want)
		}
	})
}

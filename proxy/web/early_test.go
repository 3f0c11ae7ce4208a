package web

import (
	"bufio"
	"bytes"
	"io"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// FuzzEarlyBytes lets net/http buffer the first piece of what follows a request. The other pieces arrive after the upgrade.
func FuzzEarlyBytes(f *testing.F) {
	f.Add([]byte("\x82\x82\x00\x00\x00\x00\r\n"))
	f.Add([]byte("\r\n\n\x82\x82\x00\x00\x00\x00\r\n"))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		for _, pieces := range testfuzz.Readers(stream) {
			buffered := bufio.NewReader(pieces)
			buffered.Peek(1)
			client := withEarlyBytes(readOnlyConn{Reader: pieces}, buffered)
			if n := buffered.Buffered(); n > 0 {
				t.Fatalf("%d bytes are still buffered, and could be sent twice", n)
			}
			got := must.Value(io.ReadAll(client))(t)
			if want := bytes.TrimLeft(stream, "\r\n"); !bytes.Equal(got, want) {
				t.Fatalf("the endpoint gets %q, want %q", got, want)
			}
		}
	})
}

type readOnlyConn struct {
	halfCloser
	io.Reader
}

func (c readOnlyConn) Read(p []byte) (int, error) { return c.Reader.Read(p) }

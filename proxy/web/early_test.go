package web

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/budget"
)

// FuzzEarlyBytes lets net/http buffer the first piece of what follows a request. The other pieces arrive after the upgrade.
func FuzzEarlyBytes(f *testing.F) {
	f.Add([]byte("\x82\x82\x00\x00\x00\x00\r\n"))
	f.Add([]byte("\r\n\n\x82\x82\x00\x00\x00\x00\r\n"))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		for _, pieces := range testfuzz.Readers(stream) {
			buffered := bufio.NewReader(pieces)
			buffered.Peek(1)
			const isMQTT = true
			client := withEarlyBytes(readOnlyConn{Reader: pieces}, buffered, isMQTT)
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

func TestOnlyAnMQTTClientLosesEmptyLinesAfterTheUpgrade(t *testing.T) {
	const sent = "\n\rdata."
	for subprotocol, want := range map[string]string{"mqtt": "data.", "": sent} {
		r := newBudgetRig(t, budget.Amount{Memory: 1 << 20, Files: 10})
		header := upgradeToEcho()
		header.Set("Sec-WebSocket-Protocol", subprotocol)
		c := r.stream(t, "/echo", header).Body.(io.ReadWriter)
		must.Value(io.WriteString(c, sent))(t)
		if got := must.Value(bufio.NewReader(c).ReadString('.'))(t); got != want {
			t.Errorf("with the subprotocol %q, the endpoint gets %q, want %q", subprotocol, got, want)
		}
	}
}

func TestEmptyLinesThatCameWithTheRequestAreAlwaysDropped(t *testing.T) {
	buffered := bufio.NewReader(strings.NewReader("\r\n"))
	buffered.Peek(1)
	const isMQTT = false
	client := withEarlyBytes(readOnlyConn{Reader: strings.NewReader("data")}, buffered, isMQTT)
	if got := string(must.Value(io.ReadAll(client))(t)); got != "data" {
		t.Errorf("the endpoint gets %q, want only the data", got)
	}
}

type readOnlyConn struct {
	halfCloser
	io.Reader
}

func (c readOnlyConn) Read(p []byte) (int, error) { return c.Reader.Read(p) }

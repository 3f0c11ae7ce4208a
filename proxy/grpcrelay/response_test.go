package grpcrelay

import (
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
)

// longHeaders writes a header block that ends a stream, in frames of a given size.
func (e *end) longHeaders(id uint32, frameSize int, fields ...string) {
	block := e.fields(fields...)
	e.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id, EndStream: true, BlockFragment: block[:frameSize]})
	for block = block[frameSize:]; len(block) > 0; {
		n := min(frameSize, len(block))
		e.fr.WriteContinuation(id, n == len(block), block[:n])
		block = block[n:]
	}
}

func TestALongErrorTextFailsOnlyItsCallAndKeepsItsCode(t *testing.T) {
	text := func(size int) string { return strings.Repeat("~", size) } // Huffman coding does not shorten it.
	for name, c := range map[string]struct {
		frameSize int
		fields    []string
		want      codes.Code
	}{
		"70 KB":                     {maxFrame, []string{"grpc-status", "3", "grpc-message", text(70_000)}, codes.InvalidArgument},
		"in small frames":           {1 << 10, []string{"grpc-status", "3", "grpc-message", text(70_000)}, codes.InvalidArgument},
		"before the status":         {maxFrame, []string{"grpc-message", text(70_000), "grpc-status", "3"}, codes.InvalidArgument},
		"1 MB":                      {maxFrame, []string{"grpc-status", "3", "grpc-message", text(1_000_000)}, codes.InvalidArgument},
		"the metadata of a success": {maxFrame, []string{"grpc-status", "0", "trace", text(70_000)}, codes.Internal},
	} {
		t.Run(name, func(t *testing.T) {
			h, client, provider, _, p := rig(t, Options{})
			var first Outcome
			h.forwarded = func(_ *Call, o Outcome) { first = o }
			client.request(1, "q")
			client.request(3, "q")
			client.send()
			provider.longHeaders(1, c.frameSize, append([]string{":status", "200", "content-type", grpcContent}, c.fields...)...)
			provider.send()
			if first.Code != c.want || first.FromProvider != (c.want != codes.Internal) || !p.Ready() {
				t.Fatalf("the outcome is %+v, and the connection's error is %v", first, p.Err())
			}
			want(t, client.stream(1), codeText(c.want), "exceeds")
			provider.answer(3, "a")
			provider.send()
			if got := client.stream(3).status(); got != "0" {
				t.Errorf("the other call has the status %s, want 0", got)
			}
		})
	}
}

func TestAHeaderBlockBeyondTheAnnouncedLimitClosesTheProvidersConnection(t *testing.T) {
	_, client, provider, _, p := rig(t, Options{})
	client.request(1, "q")
	client.send()
	provider.longHeaders(1, maxFrame, ":status", "200", "grpc-status", "3", "grpc-message", strings.Repeat("~", maxProviderBlock))
	provider.send()
	if p.Err() != errBlockTooLarge {
		t.Errorf("the connection's error is %v, want %v", p.Err(), errBlockTooLarge)
	}
}

func TestALongErrorTextFollowsTheMessagesThatTheClientHasYetToRead(t *testing.T) {
	_, client, provider, _, _ := rig(t, Options{Buffered: func(string) bool { return false }})
	client.fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
	client.request(1, "q")
	client.send()
	provider.headers(1, false, ":status", "200", "content-type", grpcContent)
	provider.fr.WriteData(1, false, framed("a"))
	provider.longHeaders(1, maxFrame, "grpc-status", "3", "grpc-message", strings.Repeat("~", 70_000))
	provider.send()
	client.fr.WriteWindowUpdate(1, 100)
	client.send()
	if got := client.stream(1); string(got.data) != string(framed("a")) || got.status() != "3" {
		t.Errorf("the client got %q and the status %s, want the message and the status 3", got.data, got.status())
	}
}

package grpcrelay

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
)

// handOver passes a client's connection to a new group, whose handler is h.
func handOver(t *testing.T, client *end, cl *Client, h *handler) *Client {
	t.Helper()
	client.g.Flush()
	if state := cl.HandoverState(); state != HandoverReady {
		t.Fatalf("the connection cannot be handed over: state %d", state)
	}
	var encoded bytes.Buffer
	var saved SavedClient
	if err := gob.NewEncoder(&encoded).Encode(cl.Save()); err != nil {
		t.Fatal(err)
	}
	if err := gob.NewDecoder(&encoded).Decode(&saved); err != nil {
		t.Fatal(err)
	}
	written := len(client.m.b)
	cl.HandedOver()
	client.g.Flush()
	if len(client.m.b) != written || client.m.closed || cl.ClosedByPeer() {
		t.Fatal("the old process wrote to the connection, or took it for closed")
	}
	client.g = NewGroup(Options{Handler: h, Buffered: func(string) bool { return true }})
	next := client.g.RestoreClient(client.m, saved)
	client.c = next
	next.Continue(saved)
	return next
}

// echo responds with the field x-tag and the request.
func echo() *handler {
	return &handler{call: func(c *Call) { c.Reply(append([]byte(c.Header().Value("x-tag")), c.Message()...)) }}
}

func wantReply(t *testing.T, s *got, want string) {
	t.Helper()
	if s == nil || s.status() != "0" || !bytes.Equal(s.data, framed(want)) || s.blocks[0]["content-type"] != grpcContent {
		t.Fatalf("got %+v, want the response %q", s, want)
	}
}

func TestHeaderTablesSurviveHandovers(t *testing.T) {
	for _, size := range []uint32{0, 100, tableSize} {
		t.Run(fmt.Sprint("table of ", size), func(t *testing.T) {
			client, cl := aClient(t, NewGroup(Options{Handler: echo(), Buffered: func(string) bool { return true }}))
			client.enc.SetMaxDynamicTableSize(size)
			client.fr.WriteSettings(http2.Setting{ID: http2.SettingHeaderTableSize, Val: size})
			client.fr.WriteWindowUpdate(0, 1<<20)
			client.send()
			for i := range uint32(300) {
				if i%7 == 0 {
					cl.PrepareHandover()
					cl = handOver(t, client, cl, echo())
				}
				// Each tag is indexed, used again after a handover, and evicted later.
				id, tag := 2*i+1, fmt.Sprint(i/10, strings.Repeat("x", 300))
				client.request(id, "!", "x-tag", tag)
				client.send()
				wantReply(t, client.stream(id), tag+"!")
				client.dec.SetAllowedMaxDynamicTableSize(size)
			}
		})
	}
}

func TestSavingDoesNotDisturbTheHeaderTable(t *testing.T) {
	client, cl := aClient(t, NewGroup(Options{Handler: echo(), Buffered: func(string) bool { return true }}))
	client.request(1, "", "x-tag", "a")
	client.send()
	cl.PrepareHandover()
	cl.Save()
	cl.CancelHandover()
	client.enc.SetMaxDynamicTableSize(1000) // which is only valid at the beginning of a block
	client.request(3, "", "x-tag", "a")
	client.send()
	wantReply(t, client.stream(3), "a")
}

func TestNewCallsWaitForAHandoverWhileOpenOnesFinish(t *testing.T) {
	h, client, provider, cl, _ := rig(t, Options{})
	client.open(1)
	client.send()
	cl.PrepareHandover()
	client.request(3, "held", "x-tag", "3")
	client.fr.WriteData(1, true, framed("open")) // behind the frames that are held back
	client.fr.WritePing(false, [8]byte{})
	client.request(5, "cut", "x-tag", "5")
	whole := bytes.Clone(client.out.Bytes())
	client.out.Truncate(len(whole) - 2)
	client.send()
	if acks := client.stream(0).acks; h.calls != 1 || acks != 1 || cl.HandoverState() != HandoverWaiting {
		t.Fatalf("%d calls, %d acknowledgements, state %d", h.calls, acks, cl.HandoverState())
	}
	provider.answer(1, "old")
	provider.send()
	wantReply(t, client.stream(1), "old")

	handOver(t, client, cl, echo())
	client.out.Write(whole[len(whole)-2:])
	client.send()
	all := client.read()
	wantReply(t, all[3], "3held")
	wantReply(t, all[5], "5cut")
}

func TestWindowsAndStreamIDsSurviveAHandover(t *testing.T) {
	client, cl := aClient(t, NewGroup(Options{Handler: echo(), Buffered: func(string) bool { return true }}))
	client.fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 100})
	client.request(7, "12345")
	client.send()
	wantReply(t, client.stream(7), "12345")
	cl.PrepareHandover()
	const large = 2 * defaultWindow
	handOver(t, client, cl, &handler{call: func(c *Call) { c.Reply(make([]byte, large)) }})

	client.request(9, "")
	client.send()
	if n := len(client.stream(9).data); n != 100 {
		t.Errorf("%d bytes in a stream window of 100", n)
	}
	client.fr.WriteWindowUpdate(9, large)
	client.send()
	if n, want := len(client.stream(9).data), defaultWindow-100-len(framed("12345")); n != want {
		t.Errorf("%d more bytes, but the window of the connection has %d left", n, want)
	}
	client.request(5, "")
	client.send()
	if client.stream(0).goaway == nil {
		t.Error("a lower stream ID was accepted")
	}
}

func TestHeldCallsAreServedWhenTheHandoverDoesNotHappenInTime(t *testing.T) {
	for name, event := range map[string]func(*end, *Client){
		"cancelled":         func(_ *end, cl *Client) { cl.CancelHandover() },
		"an open call lags": func(client *end, _ *Client) { client.pass(maxHold + time.Second) },
		"trailers":          func(client *end, _ *Client) { client.headers(1, true, "x-late", "1") },
		"too much": func(client *end, _ *Client) {
			for range maxHeldBytes/maxFrame + 1 {
				client.fr.WriteRawFrame(0xf0, 0, 3, make([]byte, maxFrame))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, client, provider, cl, _ := rig(t, Options{})
			client.open(1, "grpc-timeout", "60S")
			client.send()
			cl.PrepareHandover()
			client.request(3, "held")
			client.send()
			if provider.stream(1).ended {
				t.Fatal("the call was not held back")
			}
			event(client, cl)
			client.send()
			if s := provider.stream(1); !bytes.Equal(s.data, framed("held")) {
				t.Errorf("the provider got %+v", s)
			}
		})
	}
}

func TestAStreamPreventsAHandover(t *testing.T) {
	_, client, _, cl, _ := rig(t, Options{Buffered: func(string) bool { return false }})
	client.open(1)
	client.send()
	cl.PrepareHandover()
	client.pass(2 * streamingAge)
	if state := cl.HandoverState(); state != HandoverStreaming {
		t.Errorf("state %d", state)
	}
}

func TestTheWaitForAHandoverCountsTowardsTheDeadline(t *testing.T) {
	_, client, _, cl, _ := rig(t, Options{})
	cl.PrepareHandover()
	client.request(1, "", "grpc-timeout", "60S")
	client.send()
	client.pass(40 * time.Second)
	handOver(t, client, cl, &handler{})
	client.pass(21 * time.Second)
	if got := client.stream(1).status(); got != codeText(codes.DeadlineExceeded) {
		t.Errorf("status %q", got)
	}
}

package grpcrelay

import (
	"errors"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
)

func TestAProviderIsReadyWhenItsSettingsCame(t *testing.T) {
	g := NewGroup(Options{Handler: &handler{}})
	e := newEnd(t, g)
	changed := 0
	p := g.Provider(e.m, ProviderOptions{Changed: func(*Provider) { changed++ }})
	e.c = p
	if p.Ready() || p.FreeStreams() != 0 {
		t.Fatal("ready at once")
	}
	e.fr.WriteSettings(http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: 7})
	e.send()
	if !p.Ready() || p.FreeStreams() != 7 || changed != 1 {
		t.Fatalf("ready %v, room %d, changed %d", p.Ready(), p.FreeStreams(), changed)
	}
}

func TestAProviderWithoutSettingsIsClosed(t *testing.T) {
	g := NewGroup(Options{Handler: &handler{}})
	e := newEnd(t, g)
	p := g.Provider(e.m, ProviderOptions{})
	e.c = p
	e.pass(11 * time.Second)
	gone(t, e, http2.ErrCodeSettingsTimeout)
	if p.Err() == nil {
		t.Fatal("no error")
	}
}

func TestMaxConcurrentStreamsOfAProviderIsKept(t *testing.T) {
	h, client, provider, _, p := rig(t, Options{})
	changed := 0
	p.o.Changed = func(p *Provider) { changed++ }
	provider.fr.WriteSettings(http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: 2})
	provider.send()
	changed = 0
	var refused error
	var waiting *Call
	h.call = func(c *Call) {
		if err := c.Forward(p, ForwardOptions{}); err != nil {
			refused, waiting = err, c
		}
	}
	for i := range uint32(3) {
		client.request(1+2*i, "q")
	}
	client.send()
	if !errors.Is(refused, ErrNotReady) || p.InFlight() != 2 || p.FreeStreams() != 0 {
		t.Fatalf("refused %v, %d in flight", refused, p.InFlight())
	}
	provider.answer(1, "a")
	provider.send()
	if changed != 1 || p.FreeStreams() != 1 || waiting.Forward(p, ForwardOptions{}) != nil {
		t.Fatalf("changed %d, room %d", changed, p.FreeStreams())
	}
}

func TestCallsAProviderStillServesGoOnAfterGoaway(t *testing.T) {
	h, client, provider, _, p := rig(t, Options{})
	outcomes := map[codes.Code]Outcome{}
	h.forwarded = func(_ *Call, o Outcome) { outcomes[o.Code] = o }
	for i := range uint32(2) {
		client.request(1+2*i, "q")
	}
	client.send()
	provider.fr.WriteGoAway(1, http2.ErrCodeNo, nil)
	provider.send()
	want(t, client.stream(3), "14", "closing the connection (GOAWAY)")
	if o := outcomes[codes.Unavailable]; !o.Unprocessed || p.Ready() || provider.m.closed {
		t.Fatalf("outcome %+v, ready %v", o, p.Ready())
	}
	provider.answer(1, "a")
	provider.send()
	wantAnswer(t, client.stream(1), "a")
	if !provider.m.closed || !errors.Is(p.Err(), ErrGoAway) {
		t.Fatalf("not closed in good order: %v", p.Err())
	}
}

func TestAHungProviderIsNoticed(t *testing.T) {
	_, client, provider, _, p := rig(t, Options{})
	provider.pass(time.Minute)
	if all := provider.read(); len(all) != 0 {
		t.Fatalf("an idle provider got %+v", all)
	}
	client.request(1, "q", "grpc-timeout", "10M")
	client.send()
	provider.read()
	provider.pass(11 * time.Second)
	if s := provider.stream(0); s.pings != 1 {
		t.Fatalf("no ping: %+v", s)
	}
	provider.pass(11 * time.Second)
	if p.Ready() || !p.Unresponsive() {
		t.Fatal("not noticed")
	}
	provider.pass(40 * time.Second)
	if !p.closed {
		t.Fatal("not closed")
	}
	want(t, client.stream(1), "14", "lost")
}

func TestAnOpenCallOutlastsAPauseOfItsProvider(t *testing.T) {
	_, client, provider, _, p := rig(t, Options{})
	client.request(1, "q", "grpc-timeout", "10M")
	client.send()
	for range 59 {
		provider.pass(time.Second)
	}
	provider.fr.WritePing(true, [8]byte{})
	provider.send()
	provider.pass(time.Minute)
	provider.answer(1, "a")
	provider.send()
	wantAnswer(t, client.stream(1), "a")
	if !p.closed {
		t.Error("the connection takes no new calls, and should have ended with its last one")
	}
}

// grpc-go's server closes a connection with the third PING without progress in between.
func TestALongQuietCallIsNotPingedToDeath(t *testing.T) {
	_, client, provider, _, p := rig(t, Options{})
	client.request(1, "q", "grpc-timeout", "10M")
	client.send()
	provider.read()
	pings := 0
	for range 200 {
		provider.pass(time.Second)
		if s := provider.stream(0); s.pings > 0 {
			pings += s.pings
			provider.fr.WritePing(true, [8]byte{})
			provider.send()
		}
	}
	if pings != 2 || p.closed {
		t.Fatalf("%d pings, closed %v", pings, p.closed)
	}
	provider.answer(1, "a")
	provider.send()
	wantAnswer(t, client.stream(1), "a")
}

func TestADrainedProviderClosesWhenItsCallsHaveEnded(t *testing.T) {
	_, client, provider, _, p := rig(t, Options{})
	client.request(1, "q")
	client.send()
	p.Drain()
	client.request(3, "q")
	client.send()
	want(t, client.stream(3), "14", "not accepting calls")
	provider.answer(1, "a")
	provider.send()
	wantAnswer(t, client.stream(1), "a")
	if !provider.m.closed {
		t.Fatal("not closed")
	}
}

func TestAProviderThatDoesNotReadHasNoFreeStreams(t *testing.T) {
	_, client, provider, _, p := rig(t, Options{MaxBacklog: 4000})
	changed := 0
	p.o.Changed = func(*Provider) { changed++ }
	provider.m.stuck = true
	for i := uint32(0); p.FreeStreams() > 0; i++ {
		client.request(1+2*i, "0123456789")
		client.send()
	}
	if provider.m.Backlog() > 2000 || changed != 0 {
		t.Fatalf("%d bytes wait, changed %d", provider.m.Backlog(), changed)
	}
	provider.m.stuck, provider.m.sent = false, len(provider.m.b)
	p.Resume()
	if p.FreeStreams() == 0 || changed != 1 {
		t.Fatalf("room %d, changed %d", p.FreeStreams(), changed)
	}
}

func TestAProviderThatDoesNotSpeakHTTP2IsNamed(t *testing.T) {
	for _, test := range []struct {
		response string
		tls      bool
		want     string
	}{
		{"HTTP/1.1 400 Bad Request\r\n", false, "speaks HTTP/1.1, but gRPC needs HTTP/2: enable HTTP/2 without TLS"},
		{"H", true, "speaks HTTP/1.1, but gRPC needs HTTP/2: enable HTTP/2 in it"},
		{"<!DOCTYPE HTML>\n", false, "speaks HTTP/1.1"},
		{"\x15\x03\x01\x00\x02\x02\x46", false, "the endpoint expects TLS: add tls"},
		{"SSH-2.0-OpenSSH\r\n", false, "does not speak HTTP/2"},
		{"", false, "without a response (EOF): if it expects TLS, add tls"},
		{"", true, "the connection was closed"},
		{"\x00\x00", false, "the connection was closed"},
	} {
		g := NewGroup(Options{Handler: &handler{}})
		p := g.Provider(newEnd(t, g).m, ProviderOptions{TLS: test.tls})
		p.Receive([]byte(test.response))
		p.Ended(nil)
		if !strings.Contains(p.Err().Error(), test.want) {
			t.Errorf("%q: got %q, want %q", test.response, p.Err(), test.want)
		}
	}
}

package livemove

import (
	"bytes"
	"encoding/gob"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// savedClient has the parts of a saved connection that belong to live moves.
type savedClient struct {
	MQTT       mqtt.SavedFollower
	WebSocket  *ws.SavedFollower
	Live       Saved
	Translator translate.Saved
}

func (s *savedClient) encode(t testing.TB) []byte {
	var encoded bytes.Buffer
	must.Succeed(t, gob.NewEncoder(&encoded).Encode(s))
	return encoded.Bytes()
}

// movableClient is the state of a connection that is followed and translated.
type movableClient struct {
	packets    Packets
	translator *translate.Translator
}

// newMovableClient returns a client that has just logged in. It speaks MQTT 3.1.1, or MQTT 5 over WebSocket, where versions are not translated.
func newMovableClient(t testing.TB, webSocket bool) movableClient {
	const connack5 = "\x20\x03\x00\x00\x00"
	sent := "\x10\x0d\x00\x04MQTT\x04\x02\x00\x3c\x00\x01c"
	var packets Packets = new(mqtt.Follower)
	if webSocket {
		sent = "\x10\x0e\x00\x04MQTT\x05\x02\x00\x3c\x00\x00\x01c"
		packets = new(ws.Follower)
	}
	connect, translator := translate.Settings{Grace: 2, Translate: true}.Prepare([]byte(sent), webSocket)
	packets, obstacle := Follow(packets, connect, []byte(connack5), Opening{}, "")
	if obstacle != takeover.None {
		t.Fatal(obstacle)
	}
	return movableClient{packets, translator}
}

func restoreClient(encoded []byte) (c movableClient, ok bool) {
	var s savedClient
	if gob.NewDecoder(bytes.NewReader(encoded)).Decode(&s) != nil {
		return c, false
	}
	var packets Packets = mqtt.RestoreFollower(s.MQTT)
	if s.WebSocket != nil {
		packets = ws.RestoreFollower(*s.WebSocket)
	}
	return movableClient{s.Live.Restore(packets), s.Translator.Restore()}, true
}

func (c movableClient) save() *savedClient {
	s := &savedClient{Translator: *c.translator.Save()}
	packets, live := Unwrap(c.packets)
	if live != nil {
		s.Live = *live.Save()
		s.Live.Subscribed = min(s.Live.Subscribed, 1) // Two followers read the clock at different times.
	}
	switch packets := packets.(type) {
	case *mqtt.Follower:
		s.MQTT = packets.Save()
	case *ws.Follower:
		s.WebSocket = new(packets.Save())
	}
	return s
}

// relay passes bytes in both directions, and skips what the follower need not see. The follower gets the client's bytes before their
// translation, because translated frames have random masks.
func (c movableClient) relay(fromClient, fromServer []byte) {
	_, _ = c.translator.FromClient(nil, slices.Clone(fromClient))
	_, _ = c.translator.FromServer(nil, slices.Clone(fromServer))
	skipped := min(c.packets.ClientSkippable(), len(fromClient))
	c.packets.SkipClient(skipped)
	c.packets.FromClient(slices.Clone(fromClient[skipped:]))
	skipped = min(c.packets.ServerSkippable(), len(fromServer))
	c.packets.SkipServer(skipped)
	c.packets.FromServer(slices.Clone(fromServer[skipped:]))
}

// FuzzSavedClient checks that any saved client can be relayed, and that a further upgrade makes no difference to it.
func FuzzSavedClient(f *testing.F) {
	for _, webSocket := range []bool{false, true} {
		fromClient := []byte("\x32\x07\x00\x01t\x00\x01\x00x\x82\x06\x00\x01\x00\x01t\x01\xe0\x00")
		fromServer := []byte("\x34\x07\x00\x01t\x00\x01\x00x\x90\x05\x00\x01\x00\x87\x01\xd0\x00")
		if webSocket {
			fromClient, fromServer = ws.AppendClientFrame(nil, fromClient), ws.AppendFrame(nil, fromServer)
		}
		for _, cut := range []int{3, 14} {
			c := newMovableClient(f, webSocket)
			c.relay(fromClient[:cut], fromServer[:cut])
			f.Add(c.save().encode(f), fromClient[cut:], fromServer[cut:])
		}
	}
	testfuzz.Fuzz(f, func(t *testing.T, state, fromClient, fromServer []byte) {
		c, ok := restoreClient(state)
		if !ok {
			return
		}
		next, ok := restoreClient(c.save().encode(t))
		if !ok {
			t.Fatalf("the next process cannot decode %+v", c.save())
		}
		c.relay(fromClient, fromServer)
		next.relay(fromClient, fromServer)
		if got, want := next.save(), c.save(); !bytes.Equal(got.encode(t), want.encode(t)) {
			t.Fatalf("after another upgrade %+v, without it %+v", got, want)
		}
	})
}

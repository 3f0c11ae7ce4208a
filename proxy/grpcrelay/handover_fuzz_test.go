package grpcrelay

import (
	"bytes"
	"encoding/gob"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func echoGroup() *Group {
	return NewGroup(Options{Handler: echo(), Buffered: func(string) bool { return true }})
}

func encodeSaved(t testing.TB, s SavedClient) []byte {
	var encoded bytes.Buffer
	must.Succeed(t, gob.NewEncoder(&encoded).Encode(s))
	return encoded.Bytes()
}

// busyClient returns the state of a connection that has served one call and holds back another, and the frames of a third call.
func busyClient(t testing.TB) (saved SavedClient, frames []byte) {
	client, cl := aClient(t, echoGroup())
	client.fr.WriteSettings(http2.Setting{ID: http2.SettingHeaderTableSize, Val: 100})
	client.request(1, "served", "x-tag", "a")
	client.send()
	cl.PrepareHandover()
	client.request(3, "held", "x-tag", "a", "grpc-timeout", "1S")
	client.send()
	client.request(5, "next", "x-tag", "a")
	client.fr.WriteWindowUpdate(0, 1000)
	return cl.Save(), client.out.Bytes()
}

// FuzzSavedClient adopts a connection, serves it, and hands it over again. The client must get valid frames, and every call must end.
func FuzzSavedClient(f *testing.F) {
	saved, frames := busyClient(f)
	f.Add(encodeSaved(f, saved), frames)
	f.Add(encodeSaved(f, echoGroup().Client(new(memory)).Save()), []byte(preface))
	testfuzz.Fuzz(f, func(t *testing.T, state, frames []byte) {
		var saved SavedClient
		if gob.NewDecoder(bytes.NewReader(state)).Decode(&saved) != nil {
			return
		}
		h := echo()
		client := newEnd(t, NewGroup(Options{Handler: h, Buffered: func(string) bool { return true }}))
		cl := client.g.RestoreClient(client.m, saved)
		client.c = cl
		cl.Continue(saved)
		cl.Receive(frames)
		client.pass(100 * time.Millisecond)
		client.read()
		cl.PrepareHandover()
		if cl.HandoverState() == HandoverReady {
			if cl = handOver(t, client, cl, h); cl.Closed() {
				t.Fatalf("the next process has closed the connection: %v", cl.Err())
			}
		}
		cl.Ended(nil)
		if h.ends != h.calls {
			t.Fatalf("%d of %d calls have ended", h.ends, h.calls)
		}
	})
}

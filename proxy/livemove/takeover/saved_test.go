package takeover

import (
	"bytes"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// FuzzSavedSession restores a session, relays some bytes, and then moves its client.
func FuzzSavedSession(f *testing.F) {
	fromServer := slices.Concat(message{qos: 1, id: 1}.encode(5, 0), message{qos: 1, id: 7}.encode(5, 0), []byte("\xd0\x00"))
	fromClient := slices.Concat([]byte("\xc0\x00\x30\x0b\x00\x01t\x07\x26\x00\x01k\x00\x01v"), ack(puback, 1))
	for _, cut := range []int{0, 3, 7, 12} {
		s := session5(f)
		s.FromServer(fromServer[:len(fromServer)-cut])
		s.FromClient(fromClient[:cut])
		f.Add(s.Save(), fromClient[cut:], fromServer[len(fromServer)-cut:])
	}
	testfuzz.Fuzz(f, func(t *testing.T, state, fromClient, fromServer []byte) {
		s := restore(state)
		if s == nil {
			return
		}
		next := restore(s.Save())
		if next == nil {
			t.Fatalf("the next process refuses %s", s.Save())
		}
		for _, one := range []*Session{s, next} {
			one.FromClient(fromClient)
			one.FromServer(fromServer)
		}
		if !bytes.Equal(next.Save(), s.Save()) {
			t.Fatalf("after another upgrade %s, without it %s", next.Save(), s.Save())
		}
		s.CleanConnect()
		wantMoveToFinish(t, s.Begin(), fromClient, fromServer)
	})
}

// wantMoveToFinish plays a move in which the new node repeats what the old one has sent.
func wantMoveToFinish(t *testing.T, m *Move, fromClient, fromServer []byte) {
	m.Receive(Old, []byte{pingresp << 4, 0})
	if obstacle, decided := m.Ready(); decided && obstacle == None {
		m.Accepted()
		m.Receive(Old, []byte{disconnect << 4, 1, 0x8e}) // The session was taken over.
		m.Receive(New, append(connack5(), fromServer...))
	} else {
		m.GiveUp(TimedOut)
	}
	m.Receive(Client, fromClient)
	for range 3*Patience + 1 {
		m.Tick()
	}
	if _, done := m.Result(); !done && !m.WantsRescue() {
		t.Fatal("the move outlasted its ticks")
	}
}

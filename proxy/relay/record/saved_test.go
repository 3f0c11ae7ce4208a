package record

import (
	"bytes"
	"encoding/gob"
	"io"
	"reflect"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// handedOver returns s as another process gets it.
func handedOver(t testing.TB, s *State) *State {
	t.Helper()
	var wire bytes.Buffer
	var v Saved
	if err := gob.NewEncoder(&wire).Encode(s.Save()); err != nil {
		t.Fatal(err)
	}
	if err := gob.NewDecoder(&wire).Decode(&v); err != nil {
		t.Fatal(err)
	}
	s, err := Restore(v)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAConnectionContinuesInAnotherProcessAfterEveryByte(t *testing.T) {
	for _, id := range allSuites {
		server, client := newPeers(t, id)
		client.toleratesTickets = true
		stream := client.Seal(nil, []byte("one"))
		stream = client.KeyUpdate(stream, true)
		stream = client.Seal(stream, []byte("two"))
		stream = client.CloseNotify(stream)
		var plain []byte
		var err error
		var work Work
		for i := range stream {
			if plain, err = server.Open(plain, stream[i:i+1], &work); err != nil && i < len(stream)-1 {
				t.Fatal(err)
			}
			server, client = handedOver(t, server), handedOver(t, client)
		}
		if string(plain) != "onetwo" || err != io.EOF {
			t.Errorf("suite %x: got %q, %v", id, plain, err)
		}
		plain, err = client.Open(nil, server.CloseNotify(server.Seal(work.Reply, []byte("three"))), &work)
		if string(plain) != "three" || err != io.EOF {
			t.Errorf("suite %x: got %q, %v", id, plain, err)
		}
		if got := handedOver(t, client).Seal(nil, []byte("too late")); len(got) > 0 {
			t.Errorf("suite %x: %d bytes follow close_notify", id, len(got))
		}
	}
}

// FuzzRestore restores a State with damaged fields, and uses it if that is accepted.
func FuzzRestore(f *testing.F) {
	f.Add(uint8(0), []byte{0x17, 3, 3, 0, 20, 1}, uint16(MaxPayload), uint64(7), uint8(1), uint8(0), uint8(0), uint8(0), uint16(0), []byte("\x17hello"))
	f.Add(uint8(1), []byte{0x17, 3}, uint16(1), uint64(1<<63), uint8(0), uint8(0), uint8(3), uint8(typeSessionTicket), uint16(256), []byte("\x16\x00\x00"))
	f.Add(uint8(3), []byte{}, uint16(512), uint64(0), uint8(16), uint8(2), uint8(4), uint8(typeClientHello), uint16(9), []byte("\x15\x01\x00"))
	f.Add(uint8(5), []byte{0x16, 3, 3, 255, 255}, uint16(0), uint64(0), uint8(255), uint8(99), uint8(255), uint8(typeKeyUpdate), uint16(0), []byte{})
	testfuzz.Fuzz(f, func(t *testing.T, suite uint8, record []byte, limit uint16, seq uint64, useless, fault, message, messageType uint8, missing uint16, content []byte) {
		server, client := newPeers(t, allSuites[int(suite)%len(allSuites)])
		v := server.Save()
		v.Cipher += suite / uint8(len(allSuites)) // may be unknown, or not match the lengths
		v.Record, v.MaxPayload, v.Read.Sequence, v.Write.Sequence = record, limit, seq, seq
		v.Useless, v.Fault, v.Tickets = useless, fault, seq%2 == 0
		v.Message, v.MessageType, v.MessageMissing = message, messageType, missing
		s, err := Restore(v)
		if err != nil {
			if s != nil {
				t.Error("an error and a State")
			}
			return
		}
		if again := s.Save(); !reflect.DeepEqual(again, v) && len(record) > 0 {
			t.Errorf("%+v became %+v", v, again)
		}
		client.write.seq = seq
		var work Work
		if len(record) == 0 && len(content) > 0 {
			record = forge(client, append(content[1:len(content):len(content)], content[0])...)
		}
		s.Open(nil, record, &work)
		s.Seal(nil, content)
		s.CloseNotify(nil)
	})
}

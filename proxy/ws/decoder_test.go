package ws

import (
	"bytes"
	"slices"
	"testing"
)

// decoderFrames returns a message in three fragments with a ping among them, a long message, and the payload of both.
func decoderFrames(ofClient bool) (stream, payload []byte) {
	add := func(first byte, data []byte) {
		key := [4]byte{1, 2, 3, byte(len(stream))}
		h := appendClientHeader(nil, first, uint64(len(data)), key)
		if !ofClient {
			h, key = h[:len(h)-4], [4]byte{}
			h[1] &^= maskBit
		}
		stream = append(stream, h...)
		for i, c := range data {
			stream = append(stream, c^key[i&3])
		}
		if first&0x0f != opPing {
			payload = append(payload, data...)
		}
	}
	add(opBinary, []byte("first"))
	add(finalBit|opPing, []byte("ping"))
	add(opContinuation, nil)
	add(finalBit|opContinuation, []byte("second"))
	add(finalBit|opBinary, bytes.Repeat([]byte("long"), 40))
	return stream, payload
}

func TestFramesCanBeRelayedAfterDecodingStopsAtAnyByte(t *testing.T) {
	for _, ofClient := range []bool{false, true} {
		stream, want := decoderFrames(ofClient)
		for at := range len(stream) + 1 {
			d, receiver := NewDecoder(ofClient), NewDecoder(ofClient)
			before, pongsBefore, _ := d.Decode(stream[:at])
			after, pongsAfter, ok := receiver.Decode(slices.Concat(d.Remainder(), stream[at:]))
			if got := slices.Concat(before, after); !ok || !bytes.Equal(got, want) || !receiver.frames.atBoundary() {
				t.Fatalf("client %t, at byte %d: got %q, %t", ofClient, at, got, ok)
			}
			pong := slices.Concat(pongsBefore, pongsAfter)
			if !ofClient { // A server gets a masked frame.
				for i := range pong[6:] {
					pong[6+i] ^= pong[2+i&3]
				}
				pong = append([]byte{pong[0], pong[1] ^ maskBit}, pong[6:]...)
			}
			if string(pong) != "\x8a\x04ping" {
				t.Fatalf("client %t, at byte %d: the pong is %q", ofClient, at, pong)
			}
		}
	}
}

func TestDecodingEndsWithACloseFrameOrAnInvalidOne(t *testing.T) {
	for _, last := range [][]byte{AppendClose(nil, CloseNormal), {finalBit | opText, 0}, AppendClientFrame(nil, []byte("masked"))} {
		d := NewDecoder(false)
		payload, _, ok := d.Decode(slices.Concat(AppendFrame(nil, []byte("before")), last, AppendFrame(nil, []byte("after"))))
		if ok || string(payload) != "before" || d.Remainder() != nil {
			t.Errorf("%x: got %q, %t, and the remainder %x", last, payload, ok, d.Remainder())
		}
	}
}

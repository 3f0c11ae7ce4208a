package ws

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

func FuzzDecoder(f *testing.F) {
	f.Add([]byte(mask(frame(0x02, "abc"))+mask(frame(0x89, "ping"))+mask(frame(0x80, "d"))), true)
	f.Add([]byte(frame(0x82, strings.Repeat("x", 130))+frame(0x89, "")+frame(0x88, "\x03\xe8")), false)
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte, ofClient bool) {
		want, _ := reference(stream, ofClient)
		_, wantPongs, wantOK := NewDecoder(ofClient).Decode(bytes.Clone(stream))
		for _, pieces := range testfuzz.Splits(stream) {
			d := NewDecoder(ofClient)
			var got []byte
			pongSize, ok := 0, true // The masks of pongs are random, so only their size is compared.
			for _, piece := range pieces {
				var payload, pongs []byte
				payload, pongs, ok = d.Decode(piece)
				got = append(got, payload...)
				pongSize += len(pongs)
			}
			if !bytes.Equal(got, want) || pongSize != len(wantPongs) || ok != wantOK {
				t.Fatalf("%q, %d bytes of pongs, %t; want %q, %d, %t", got, pongSize, ok, want, len(wantPongs), wantOK)
			}
		}
	})
}

// FuzzRemainder stops decoding in the middle of a stream, as a live move does. The receiver must still get the rest of the payload.
func FuzzRemainder(f *testing.F) {
	f.Add([]byte(mask(frame(0x02, "abcdef"))+mask(frame(0x89, "ping"))+mask(frame(0x80, "g"))), true, uint16(8))
	f.Add([]byte(frame(0x82, strings.Repeat("x", 130))+frame(0x82, "y")), false, uint16(3))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte, ofClient bool, at uint16) {
		want, _ := reference(stream, ofClient)
		cut := int(at) % (len(stream) + 1)
		for _, pieces := range testfuzz.Splits(stream[:cut]) {
			d := NewDecoder(ofClient)
			var decoded []byte
			for _, piece := range pieces {
				payload, _, ok := d.Decode(piece)
				if !ok {
					return // The connection ends.
				}
				decoded = append(decoded, payload...)
			}
			rest, _ := reference(slices.Concat(d.Remainder(), stream[cut:]), ofClient)
			if !bytes.Equal(slices.Concat(decoded, rest), want) {
				t.Fatalf("%q was decoded and %q follows, want %q", decoded, rest, want)
			}
		}
	})
}

func FuzzRewrite(f *testing.F) {
	f.Add([]byte(mask(frame(0x02, "abc")) + mask(frame(0x89, "ping")) + mask(frame(0x80, "d")) + mask(frame(0x88, ""))))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		want, _ := reference(stream, true)
		for _, pieces := range append(testfuzz.Splits(stream), [][]byte{stream}) {
			d := NewDecoder(true)
			var edited, rewritten []byte
			for _, piece := range pieces {
				rewritten = d.Rewrite(rewritten, piece, func(payload []byte) []byte {
					edited = append(edited, payload...)
					return payload
				})
			}
			// After a frame that is invalid only at its place, such as a second beginning of a message, the receiver may read on.
			received, _ := reference(rewritten, true)
			intact := bytes.Equal(received, want) || d.frames.broken() && bytes.HasPrefix(received, want)
			if !bytes.Equal(edited, want) || !intact {
				t.Fatalf("%q was edited and %q is received, want %q", edited, received, want)
			}
		}
	})
}

// FuzzSplit separates CONNECT from what has arrived with it.
func FuzzSplit(f *testing.F) {
	f.Add([]byte(mask(frame(0x82, connect(5)+"\xc0\x00"))))
	f.Add([]byte(mask(frame(0x02, connect(130))) + mask(frame(0x89, "p")) + mask(frame(0x80, "\xc0\x00"))))
	f.Add([]byte(each(connect(1) + "\xc0\x00")))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		const limit = 512
		stream = bytes.TrimLeft(stream, "\r\n") // ReadConnect would drop these bytes.
		payload, _ := reference(stream, true)
		for _, pieces := range testfuzz.Readers(stream) {
			_, received, err := ReadConnect(pieces, nil, limit)
			if err != nil {
				return
			}
			packet, _, err := mqtt.SplitPacket(payload)
			must.Succeed(t, err)
			unread := stream[len(received):]
			first, held := Split(received, len(packet))
			if got, between := reference(first, true); !bytes.Equal(got, packet) || !between {
				t.Fatalf("the first message has %q, want %q", got, packet)
			}
			want := payload[len(packet):]
			if got, _ := reference(slices.Concat(held, unread), true); !bytes.Equal(got, want) {
				t.Fatalf("%q follows, want %q", got, want)
			}
			if next, ok := NextByte(held); ok && !bytes.HasPrefix(want, []byte{next}) {
				t.Fatalf("the next byte is %#x, but %q follows", next, want)
			}
		}
	})
}

func FuzzReadConnack(f *testing.F) {
	f.Add([]byte(frame(0x82, "\x20\x02\x01\x00")), byte(mqtt.Level311))
	f.Add([]byte(frame(0x02, "\x20\x03")+frame(0x89, "p")+frame(0x80, "\x00\x87\x00")), byte(mqtt.Level5))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte, level byte) {
		const limit = 512
		frames := bytes.TrimLeft(stream, "\r\n")
		payload, _ := reference(frames, false)
		want, _, wantErr := mqtt.ParseConnack(payload, level, limit)
		for _, pieces := range testfuzz.Readers(stream) {
			got, received, err := ReadConnack(pieces, nil, level, limit)
			if !bytes.HasPrefix(frames, received) {
				t.Fatalf("the client would get %q", received)
			}
			invented := err == nil && (wantErr != nil || got != want)
			overlooked := err != nil && wantErr == nil && len(stream) < limit
			if invented || overlooked {
				t.Fatalf("%+v, %v, but the payload is %+v, %v", got, err, want, wantErr)
			}
		}
	})
}

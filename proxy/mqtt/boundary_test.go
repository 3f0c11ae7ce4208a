package mqtt

import (
	"bytes"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func TestPacketsOfEveryLengthEndWhereTheyEnd(t *testing.T) {
	for _, length := range []int{0, 1, 127, 128, 16_383, 16_384, 2_097_151, 2_097_152} { // the ranges of MQTT 5.0 table 1-1
		one := packet(0x30, strings.Repeat("b", length))
		header := len(one) - length
		for cut := 1; cut <= header; cut++ {
			var f Follower
			if !f.AtServerBoundary() {
				t.Fatal("not at a boundary to begin with")
			}
			if f.FromServer(one[:cut]); f.AtServerBoundary() != (cut == len(one)) || cut < header && f.ServerSkippable() != 0 {
				t.Fatalf("length %d, %d bytes of the header: %+v", length, cut, f)
			}
			f.FromServer(one[cut:header])
			if f.ServerSkippable() != length {
				t.Fatalf("length %d: %d bytes left", length, f.ServerSkippable())
			}
			f.SkipServer(length / 2)
			if f.FromServer(one[header+length/2:]); !f.AtServerBoundary() || f.ServerSkippable() != 0 {
				t.Fatalf("length %d at the end: %+v", length, f)
			}
		}
		var f Follower
		if f.FromServer(bytes.Repeat(one, 3)); !f.AtServerBoundary() {
			t.Errorf("length %d after three packets: %+v", length, f)
		}
		if f.FromServer(one[:header]); f.AtServerBoundary() != (length == 0) {
			t.Errorf("length %d in the fourth packet: %+v", length, f)
		}
	}
}

func TestTheGreatestPacketCanBeSkipped(t *testing.T) {
	var f Follower
	f.FromServer([]byte{0x30, 0xff, 0xff, 0xff, 0x7f})
	if f.ServerSkippable() != 268_435_455 {
		t.Fatal(f.ServerSkippable())
	}
	f.SkipServer(268_435_455)
	if !f.AtServerBoundary() {
		t.Errorf("%+v", f)
	}
}

func TestAStreamThatBreaksTheRulesIsLostForGood(t *testing.T) {
	for name, lose := range map[string]func(*Follower){
		"a length of five bytes":        func(f *Follower) { f.FromServer([]byte{0x30, 0xff, 0xff, 0xff, 0xff}) },
		"skipped beyond the packet":     func(f *Follower) { f.FromServer([]byte{0x30, 5}); f.SkipServer(6) },
		"skipped backwards":             func(f *Follower) { f.FromServer([]byte{0x30, 5}); f.SkipServer(-1) },
		"skipped into the next header":  func(f *Follower) { f.SkipServer(1) },
		"skipped in a header":           func(f *Follower) { f.FromServer([]byte{0x30}); f.SkipServer(1) },
		"a length of five bytes in two": func(f *Follower) { f.FromServer([]byte{0x30, 0xff, 0xff}); f.FromServer([]byte{0xff, 0xff}) },
	} {
		t.Run(name, func(t *testing.T) {
			var f Follower
			lose(&f)
			for range 2 {
				if _, ok := f.FromServer([]byte{0xd0, 0}); ok || !f.QoS2Open() || f.AtServerBoundary() || f.ServerSkippable() != 0 {
					t.Fatalf("%+v", f)
				}
			}
		})
	}
}

// mark is a place in a stream at which a packet's header or body has just ended.
type mark struct {
	at, left int
	first    byte
}

// marks finds the headers of all packets at once; the last one may be cut. broken
// is where the stream breaks the rules, or beyond its end.
func marks(stream []byte) (headers []mark, broken int) {
	at := 0
	for at < len(stream) {
		length, n, err := varint(stream[at+1:])
		if err == ErrIncomplete {
			break
		}
		if err != nil {
			return headers, at + 5
		}
		headers = append(headers, mark{at + 1 + n, length, stream[at]})
		at += 1 + n + length
	}
	return headers, len(stream) + 1
}

// position returns how many of the next bytes may be skipped after a stream that is not broken, and whether it is between two packets.
func position(stream []byte) (skippable int, atBoundary bool) {
	headers, _ := marks(stream)
	if len(headers) == 0 {
		return 0, len(stream) == 0
	}
	h := headers[len(headers)-1]
	end := h.at + h.left
	switch {
	case len(stream) > end:
		return 0, false
	case h.first&0xf0 == DisconnectType && h.left > 0 && len(stream) == h.at:
		return 0, false
	case h.first>>4 == pubrec && h.left >= 3 && len(stream) < h.at+3: // the reason code has to be seen
		return 0, false
	}
	return end - len(stream), end == len(stream)
}

func FuzzBoundary(f *testing.F) {
	f.Add([]byte("\x20\x02\x00\x00\xd0\x00\x30\x05\x00\x01abc\x40\x02\x00\x01"), []byte{1, 2, 3, 0x82})
	f.Add(append(packet(0x30, strings.Repeat("x", 200)), 0xd0, 0), []byte{2, 0x90, 1})
	f.Add([]byte("\x30\xff\xff\xff\xff\x01"), []byte{3})
	f.Add([]byte("\x30\x80\x80\x00\x30\x80\x80\x80\x01"), []byte{1})
	f.Add([]byte("\x50\x05\x00\x01\x97xx\x50\x02\x00\x01"), []byte{1, 0x84})
	testfuzz.Fuzz(f, func(t *testing.T, stream, cuts []byte) {
		_, broken := marks(stream)
		var follower Follower
		at := 0
		for turn := 0; at < len(stream); turn++ {
			n, skip := len(stream)-at, false
			if len(cuts) > 0 {
				c := cuts[turn%len(cuts)]
				n, skip = min(n, int(c&0x7f)+1), c&0x80 != 0
			}
			ok := true
			if skip && follower.ServerSkippable() > 0 {
				n = min(n, follower.ServerSkippable())
				follower.SkipServer(n)
			} else {
				_, ok = follower.FromServer(stream[at : at+n])
			}
			at += n
			if ok != (at < broken) {
				t.Fatalf("after %d bytes: %v, broken at %d", at, ok, broken)
			}
			skippable, atBoundary := 0, false
			if ok {
				skippable, atBoundary = position(stream[:at])
			}
			if skippable != follower.ServerSkippable() || atBoundary != follower.AtServerBoundary() {
				t.Fatalf("after %d bytes: %+v, want %d to skip, at boundary %v", at, follower, skippable, atBoundary)
			}
		}
	})
}

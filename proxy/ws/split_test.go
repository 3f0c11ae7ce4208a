package ws

import (
	"strings"
	"testing"
)

func TestAConnectIsSplitFromWhatFollowsHoweverItIsFramed(t *testing.T) {
	packet := connect(5)
	big := strings.Repeat("m", 70_000)
	for name, tt := range map[string]struct{ in, after string }{
		"alone":                         {mask(frame(0x82, packet)), ""},
		"a frame each":                  {mask(frame(0x82, packet)) + mask(frame(0x82, "\xe0\x00")), "\xe0\x00"},
		"one frame":                     {mask(frame(0x82, packet+"\xc0\x00\xe0\x00")), "\xc0\x00\xe0\x00"},
		"one long frame":                {mask(frame(0x82, packet+big)), big},
		"fragments":                     {mask(frame(0x02, packet[:7])) + mask(frame(0x80, packet[7:]+"\xe0\x00")), "\xe0\x00"},
		"a fragment ends with it":       {mask(frame(0x02, packet)) + mask(frame(0x89, "?")) + mask(frame(0x80, "\xe0\x00")), "\xe0\x00"},
		"a frame for each byte":         {each(packet + "\xe0\x00"), "\xe0\x00"},
		"a ping before and one between": {mask(frame(0x89, "a")) + mask(frame(0x82, packet)) + mask(frame(0x89, "b")) + mask(frame(0x82, "\xe0\x00")), "\xe0\x00"},
	} {
		c, raw, err := ReadConnect(strings.NewReader(tt.in), nil, 1<<17)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		first, rest := Split(raw, c.Size)
		rest = append(rest, tt.in[len(raw):]...)
		f := frameParser{flags: sentByClient}
		if got := follow(&f, string(first), 1<<20); got != packet || !f.atBoundary() || f.broken() {
			t.Errorf("%s: first is %q, %v", name, got, f.err())
		}
		if got := follow(&f, string(rest), 1<<20); got != tt.after || !f.atBoundary() || f.broken() {
			t.Errorf("%s: then come %d bytes, want %d, %v", name, len(got), len(tt.after), f.err())
		}
	}
}

func TestTheNextByteIsThatOfAMessage(t *testing.T) {
	for in, want := range map[string]int{
		"":                            -1,
		mask(frame(0x89, "x")):        -1,
		mask(frame(0x88, "\x03\xe8")): -1,
		mask(frame(0x89, "x")) + mask(frame(0x02, "")) + mask(frame(0x80, "\xe0\x00")): 0xe0,
		mask(frame(0x82, "\x30\x03"))[:7]:                                              0x30,
	} {
		if got, ok := NextByte([]byte(in)); ok != (want >= 0) || ok && int(got) != want {
			t.Errorf("%q: %#x, %v", in, got, ok)
		}
	}
}

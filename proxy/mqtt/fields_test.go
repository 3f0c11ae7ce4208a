package mqtt

import (
	"bytes"
	"testing"
)

func TestASplitConnectEncodesToTheSamePacket(t *testing.T) {
	for _, body := range []string{
		"\x00\x04MQTT\x84\xc6\x00\x3c" + "\x00\x01a" + "\x00\x01t\x00\x01w" + "\x00\x01u\x00\x01p",
		"\x00\x04MQTT\x05\x04\x00\x3c" + "\x0d\x26\x00\x00\x00\x00\x26\x00\x00\x00\x00\x22\x00\x08" + "\x00\x00" + "\x02\x01\x01\x00\x01t\x00\x00",
	} {
		packet := append([]byte{connectType, byte(len(body))}, body...)
		f, err := SplitConnect(packet)
		if got := f.Append(nil); err != nil || !bytes.Equal(got, packet) {
			t.Errorf("got %x, %v; want %x", got, err, packet)
		}
		for n := range len(packet) {
			if _, err := SplitConnect(packet[:n]); err != ErrIncomplete {
				t.Errorf("%x: got %v", packet[:n], err)
			}
		}
	}
}

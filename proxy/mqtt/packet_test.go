package mqtt_test

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

func TestAConnectThatIsWrittenIsReadAsItWas(t *testing.T) {
	for _, want := range []mqtt.Connect{
		{Level: mqtt.Level311, ClientID: "probe", KeepAlive: 10, CleanStart: true},
		{Level: mqtt.Level5, ClientID: strings.Repeat("x", 300), Username: "monitor"},
		{Level: mqtt.Level5},
	} {
		for _, password := range []string{"", "secret"} {
			packet, err := mqtt.AppendConnect([]byte("before"), want, password)
			if err != nil {
				t.Fatal(err)
			}
			packet, ok := bytes.CutPrefix(packet, []byte("before"))
			want.Size = len(packet)
			if got, n, err := mqtt.ParseConnect(packet, 1000); !ok || err != nil || n != len(packet) || got != want {
				t.Errorf("got %+v, %d of %d bytes, %v; want %+v", got, n, len(packet), err, want)
			}
		}
	}
	if _, err := mqtt.AppendConnect(nil, mqtt.Connect{ClientID: strings.Repeat("x", 1<<16)}, ""); err == nil {
		t.Error("wrote a client id that is too long")
	}
}

func TestPacketsAreReadOneByOne(t *testing.T) {
	long := append([]byte{0x30, 0xc8, 0x01}, make([]byte, 200)...)
	r := bufio.NewReader(bytes.NewReader(append(append([]byte{0xd0, 0}, long...), 0xe0, 2, 0x9c)))
	for _, want := range [][]byte{{0xd0, 0}, long} {
		if got, body, err := mqtt.ReadPacket(r, len(long)); err != nil || !bytes.Equal(got, want) || len(body) != len(want)-len(want)%100 {
			t.Errorf("got % x with % x, %v", got, body, err)
		}
	}
	if _, _, err := mqtt.ReadPacket(r, len(long)); err != io.ErrUnexpectedEOF {
		t.Errorf("the last one was cut short, and the error is %v", err)
	}
	for text, want := range map[string]error{"": io.EOF, "\x20\xff\xff\x7f": mqtt.ErrTooLarge, "\x20\xff\xff\xff\xff\x01": mqtt.ErrMalformed} {
		if _, _, err := mqtt.ReadPacket(bufio.NewReader(strings.NewReader(text)), 100); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", text, err, want)
		}
	}
}

func TestTheTopicOfAMessageIsEmptyIfItIsCutShort(t *testing.T) {
	for want, packet := range map[string][]byte{"a/b": mqtt.AppendPublish(nil, "a/b", "written"), "": []byte("\x30\x03\x00\x02t")} {
		if got := mqtt.Topic(packet[2:]); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

package mqtt

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

func FuzzReadPacket(f *testing.F) {
	f.Add(slices.Concat(AppendPublish(nil, "topic", strings.Repeat("x", 150)), []byte{PingrespType, 0}))
	f.Add([]byte("\x32\x09\x00\x01t\x00\x01\x02\x01\x01x"))
	f.Add([]byte("\x30\xff\xff\xff\xff\x01"))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		const maxSize = 300
		for _, pieces := range testfuzz.Readers(stream) {
			r := bufio.NewReader(pieces)
			for rest := stream; ; {
				want, wantBody, wantErr := SplitPacket(rest)
				acceptable := wantErr == nil && len(want) <= maxSize
				got, body, err := ReadPacket(r, maxSize)
				if (err == nil) != acceptable {
					t.Fatalf("reading % x: %v; splitting it: %v", rest, err, wantErr)
				}
				if err != nil {
					break
				}
				if !bytes.Equal(got, want) || !bytes.Equal(body, wantBody) {
					t.Fatalf("read % x with the body % x, want % x", got, body, want)
				}
				if topic := Topic(body); !bytes.Contains(body, []byte(topic)) {
					t.Fatalf("the topic %q is not part of % x", topic, body)
				}
				rest = rest[len(got):]
			}
		}
	})
}

func FuzzSplitConnect(f *testing.F) {
	expiry := Properties(nil).With(SessionExpiry, 60)
	f.Add(testmqtt.Login{Level: 5, ClientID: "dev", Username: "me", Will: true, Properties: expiry, WillProperties: []byte{1, 1}}.Packet())
	f.Add(testmqtt.Login{Level: 3, ClientID: "dev", Will: true}.Packet())
	f.Add(testmqtt.Connect("", 60))
	testfuzz.Fuzz(f, func(t *testing.T, b []byte) {
		fields, err := SplitConnect(b)
		if err != nil {
			return
		}
		wantSameFields := func() {
			encoded := fields.Append(nil)
			again, err := SplitConnect(encoded)
			if err != nil || fmt.Sprint(again) != fmt.Sprint(fields) {
				t.Fatalf("%v became % x, which is %v, %v", fields, encoded, again, err)
			}
		}
		wantSameFields()
		if fields.ToLevel5() {
			wantSameFields()
		}
	})
}

// FuzzProperties changes the properties of a DISCONNECT and of a CONNACK, which must stay valid.
func FuzzProperties(f *testing.F) {
	f.Add([]byte(properties(allProperties)))
	f.Add([]byte("\x05\x11\x00\x00\x00\x09"))
	testfuzz.Fuzz(f, func(t *testing.T, encoded []byte) {
		ofConnack, err := ConnackProperties(testmqtt.Packet(0x20, []byte{0, 0}, encoded))
		_, ofDisconnect, ok := SplitDisconnect(append([]byte{0}, encoded...))
		if !ok {
			return
		}
		if err != nil || !bytes.Equal(ofConnack, ofDisconnect) {
			t.Fatalf("DISCONNECT has % x, and CONNACK % x, %v", ofDisconnect, ofConnack, err)
		}
		_, body, err := SplitPacket(AppendDisconnectWith(nil, 0, ofDisconnect.With(SessionExpiry, 7)))
		must.Succeed(t, err)
		_, changed, ok := SplitDisconnect(body)
		othersStay := bytes.Equal(changed.Without(SessionExpiry), ofDisconnect.Without(SessionExpiry))
		if !ok || changed.Int(SessionExpiry, 0) != 7 || !othersStay {
			t.Fatalf("% x became % x", ofDisconnect, changed)
		}
	})
}

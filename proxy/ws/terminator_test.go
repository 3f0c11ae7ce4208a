package ws

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

const pingresp = "\xd0\x00"

func closeFrame(code uint16) string { return string(AppendClose(nil, code)) }

// terminate gives a terminator bytes of the client, and returns what the endpoint gets.
func terminate(t *Terminator, frames string) (string, error) {
	packets, err := t.FromClient(nil, []byte(frames))
	return string(packets), err
}

// wantFrames gives a terminator bytes of the endpoint, and checks what the client gets.
func wantFrames(t *testing.T, terminator *Terminator, packets, want string) {
	t.Helper()
	got, err := terminator.FromServer(nil, []byte(packets))
	if err != nil || string(got) != want {
		t.Fatalf("frames for %.20q = %.60q, %v; want %.60q", packets, got, err, want)
	}
}

func TestTheTerminatorJoinsPacketsHoweverTheyAreSplitOverFrames(t *testing.T) {
	packets := string(testmqtt.Packet(0x30, bytes.Repeat([]byte("payload"), 10_000))) + publish(0, 3) + publish(2, 200)
	stream := mask(frame(0x82, packets[:1])) + mask(frame(0x02, packets[1:66_000])) + mask(frame(0x89, "ping")) + mask(frame(0x00, "")) +
		mask(frame(0x8a, "pong")) + mask(frame(0x80, packets[66_000:]))
	for _, pieces := range testfuzz.Splits([]byte(stream)) {
		terminator := NewTerminator()
		var got []byte
		for _, piece := range pieces {
			var err error
			got, err = terminator.FromClient(got, piece)
			must.Succeed(t, err)
		}
		if string(got) != packets {
			t.Errorf("in %d pieces, the endpoint got %d bytes that differ from the client's %d", len(pieces), len(got), len(packets))
		}
		if got, want := string(terminator.Reply()), frame(0x8a, "ping"); got != want {
			t.Errorf("reply = %q, want %q", got, want)
		}
		if held := terminator.Buffered(); held != 0 {
			t.Errorf("the idle terminator holds %d bytes, want 0", held)
		}
	}
}

func TestTheTerminatorSendsEachPacketAsOneMessage(t *testing.T) {
	var stream, want string
	for _, size := range []int{0, 123, 124, 127, 128, 70_000, 0} { // The lengths of packets and frames get longer at different sizes.
		packet := string(testmqtt.Packet(0x30, make([]byte, size)))
		stream += packet
		want += frame(0x82, packet)
	}
	for _, pieces := range testfuzz.Splits([]byte(stream)) {
		terminator := NewTerminator()
		var got []byte
		for _, piece := range pieces {
			var err error
			got, err = terminator.FromServer(got, piece)
			must.Succeed(t, err)
			if held := terminator.Buffered(); held > 2*maxFixedHeader {
				t.Fatalf("the terminator holds %d bytes, want at most a fixed header", held)
			}
		}
		if string(got) != want {
			t.Errorf("in %d pieces, the client got %d bytes that differ from the %d expected", len(pieces), len(got), len(want))
		}
	}
}

func TestRepliesWaitForTheEndOfThePacketToTheClient(t *testing.T) {
	terminator, packet := NewTerminator(), publish(0, 20)
	framed := frame(0x82, packet)
	wantFrames(t, terminator, packet[:5], framed[:7])
	if _, err := terminate(terminator, mask(frame(0x89, "one"))+mask(frame(0x89, "two"))+mask(frame(0x88, "\x03\xe9"))); err != io.EOF {
		t.Fatalf("error after a close frame = %v, want EOF", err)
	}
	if reply := terminator.Reply(); reply != nil {
		t.Fatalf("reply within a frame = %q, want none", reply)
	}
	// Nothing may follow the close frame, so the PINGRESP is dropped.
	wantFrames(t, terminator, packet[5:]+pingresp, framed[7:]+frame(0x8a, "one")+frame(0x8a, "two")+closeFrame(CloseGoingAway))
	if last := terminator.Finish([]byte(closeFrame(CloseNormal))); last != nil {
		t.Errorf("last bytes after the close frame = %q, want none", last)
	}
}

func TestAClientThatPingsWithoutReadingGetsTheLatestPongs(t *testing.T) {
	terminator := NewTerminator()
	_, err := terminate(terminator, strings.Repeat(mask(frame(0x89, strings.Repeat("x", 125))), 10_000)+mask(frame(0x89, "latest")))
	must.Succeed(t, err)
	if held := terminator.Buffered(); held > 2*maxPongBytes {
		t.Errorf("the terminator holds %d bytes, want at most %d", held, 2*maxPongBytes)
	}
	if reply := string(terminator.Reply()); !strings.HasSuffix(reply, frame(0x8a, "latest")) {
		t.Errorf("the reply of %d bytes does not end with the pong for the latest ping", len(reply))
	}
}

func TestTheClientGetsTheCloseCodeOfRFC6455(t *testing.T) {
	for name, c := range map[string]struct {
		sent string
		err  error
		code uint16
	}{
		"a close frame without a code":     {mask(frame(0x88, "")), io.EOF, CloseNormal},
		"a close frame with a reason":      {mask(frame(0x88, "\x03\xe9tschüss")), io.EOF, CloseGoingAway},
		"the code of an application":       {mask(frame(0x88, "\x0f\xa0")), io.EOF, 4000},
		"half a code":                      {mask(frame(0x88, "\x03")), io.EOF, CloseProtocolError},
		"a reserved code":                  {mask(frame(0x88, "\x03\xed")), io.EOF, CloseProtocolError},
		"a reason that is not UTF-8":       {mask(frame(0x88, "\x03\xe8\xff")), io.EOF, CloseInvalidData},
		"the code of Paho Java":            {mask(frame(0x88, "1000")), io.EOF, CloseProtocolError},
		"a close frame without a mask":     {frame(0x88, "\x03\xe8"), io.EOF, CloseProtocolError},
		"a fragment of a close frame":      {mask(frame(0x08, "")), io.EOF, CloseProtocolError},
		"a text frame":                     {mask(frame(0x81, "hello")), ErrText, CloseUnsupportedData},
		"a frame without a mask":           {frame(0x82, "\xc0\x00"), ErrProtocol, CloseProtocolError},
		"a compressed frame":               {mask(frame(0xc2, "x")), ErrProtocol, CloseProtocolError},
		"an unknown opcode":                {mask(frame(0x83, "x")), ErrProtocol, CloseProtocolError},
		"a continuation without a message": {mask(frame(0x80, "x")), ErrProtocol, CloseProtocolError},
		"a long ping":                      {mask(frame(0x89, strings.Repeat("x", 126))), ErrProtocol, CloseProtocolError},
	} {
		t.Run(name, func(t *testing.T) {
			terminator := NewTerminator()
			got, err := terminate(terminator, mask(frame(0x82, "before"))+c.sent+mask(frame(0x82, "after")))
			if got != "before" || !errors.Is(err, c.err) {
				t.Errorf("the endpoint got %q with the error %v, want %q with %v", got, err, "before", c.err)
			}
			if got, want := string(terminator.Reply()), closeFrame(c.code); got != want {
				t.Errorf("reply = %q, want %q", got, want)
			}
		})
	}
}

func TestAReservedOrUnassignedCloseCodeIsNotSentBack(t *testing.T) {
	for sent, want := range map[uint16]uint16{
		999: CloseProtocolError, 1000: 1000, 1003: 1003,
		1004: CloseProtocolError, 1006: CloseProtocolError, 1007: 1007, 1014: 1014,
		1015: CloseProtocolError, 2999: CloseProtocolError, 3000: 3000, 4999: 4999,
		5000: CloseProtocolError,
	} {
		terminator := NewTerminator()
		if _, err := terminate(terminator, mask(closeFrame(sent))); !errors.Is(err, io.EOF) {
			t.Errorf("error after a close frame with the code %d = %v, want EOF", sent, err)
		}
		if got := string(terminator.Reply()); got != closeFrame(want) {
			t.Errorf("reply to the code %d = %q, want a close frame with the code %d", sent, got, want)
		}
	}
}

func TestAConnectionEndsWithOneCloseFrameBetweenPackets(t *testing.T) {
	disconnect := frame(0x82, "\xe0\x01\x98") + closeFrame(CloseGoingAway)
	for name, c := range map[string]struct{ before, final, want string }{
		"the endpoint has closed":          {pingresp, "", closeFrame(CloseNormal)},
		"a graceful close":                 {pingresp, disconnect, disconnect},
		"in a header that was not sent":    {"\x30\x80", "", closeFrame(CloseNormal)},
		"in a packet that was partly sent": {"\x30\x05\x00", disconnect, ""},
	} {
		terminator := NewTerminator()
		_, err := terminator.FromServer(nil, []byte(c.before))
		must.Succeed(t, err)
		if got := string(terminator.Finish([]byte(c.final))); got != c.want {
			t.Errorf("%s: last bytes = %q, want %q", name, got, c.want)
		}
		if again := terminator.Finish(nil); again != nil {
			t.Errorf("%s: a second end sends %q, want nothing", name, again)
		}
	}
}

func TestAnEndpointThatSendsAnInvalidLengthIsAnError(t *testing.T) {
	got, err := NewTerminator().FromServer(nil, []byte(pingresp+"\x30\xff\xff\xff\xff\x01"))
	if want := frame(0x82, pingresp); string(got) != want || !errors.Is(err, mqtt.ErrMalformed) {
		t.Errorf("the client got %q with the error %v, want %q with %v", got, err, want, mqtt.ErrMalformed)
	}
}

func TestARestoredTerminatorIsInTheStateOfTheSavedOne(t *testing.T) {
	client := mask(frame(0x02, "abc")) + mask(frame(0x89, "ping")) + mask(frame(0x80, "d")) + mask(frame(0x88, "\x03\xe9"))
	server := publish(0, 200)
	terminator := NewTerminator()
	for i := range server {
		terminate(terminator, client[min(i, len(client)):min(i+1, len(client))])
		terminator.FromServer(nil, []byte(server[i:i+1]))
		if restored := terminator.Save().Restore(); !reflect.DeepEqual(restored, terminator) {
			t.Fatalf("after %d bytes, restored = %+v, want %+v", i+1, restored, terminator)
		}
	}
	if !terminator.finished {
		t.Errorf("the streams did not reach the close frame: %+v", terminator)
	}
}

// FuzzTerminator sends both directions in turns, with a handover after each piece.
func FuzzTerminator(f *testing.F) {
	f.Add([]byte(mask(frame(0x02, "0123456789abc"))+mask(frame(0x89, "ping"))+mask(frame(0x80, "d"))), []byte(publish(1, 200)+pingresp))
	f.Add([]byte(mask(frame(0x82, strings.Repeat("x", 130)))+mask(frame(0x88, "\x03\xe8bye"))), []byte(pingresp+publish(0, 300)))
	f.Add([]byte(mask(frame(0x82, "\xe0\x00"))+mask(frame(0x88, "1000"))+mask(frame(0x82, "late"))), []byte(publish(1, 200)))
	f.Add([]byte(mask(frame(0x82, "\xe0\x00"))+frame(0x88, "\x03\xe8")+mask(frame(0x82, "late"))), []byte(publish(1, 200)))
	testfuzz.Fuzz(f, func(t *testing.T, fromClient, fromServer []byte) {
		clientSplits, serverSplits := testfuzz.Splits(fromClient), testfuzz.Splits(fromServer)
		for i := range clientSplits {
			toServer, toClient := interleave(clientSplits[i], serverSplits[i])
			if want, _ := reference(fromClient, true); !bytes.Equal(toServer, want) {
				t.Fatalf("the endpoint got %q, want %q", toServer, want)
			}
			var client Follower
			if client.FromServer(toClient); client.server.broken() {
				t.Fatalf("the client got invalid frames: %v in %q", client.server.err(), toClient)
			}
			packets, _ := reference(toClient, false)
			if !bytes.HasPrefix(fromServer, packets) {
				t.Fatalf("the client got %q, which is not the beginning of the endpoint's %q", packets, fromServer)
			}
			_, followed := new(mqtt.Follower).FromServer(fromServer)
			mayBeCutOff := client.server.state == closed || !followed
			if missing := len(fromServer) - len(packets); missing >= maxFixedHeader && !mayBeCutOff {
				t.Fatalf("the client lacks %d bytes of %q", missing, fromServer)
			}
		}
	})
}

// interleave passes pieces of both directions through a terminator, and returns what each side gets.
func interleave(fromClient, fromServer [][]byte) (toServer, toClient []byte) {
	terminator := NewTerminator()
	var serverErr error
	for i := range max(len(fromClient), len(fromServer)) {
		if i < len(fromClient) {
			toServer, _ = terminator.FromClient(toServer, fromClient[i])
			toClient = append(toClient, terminator.Reply()...)
		}
		if i < len(fromServer) && serverErr == nil {
			toClient, serverErr = terminator.FromServer(toClient, fromServer[i])
		}
		terminator = terminator.Save().Restore()
	}
	return toServer, toClient
}

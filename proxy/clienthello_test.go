package proxy

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
)

// helloOf returns the first bytes of a Go client.
func helloOf(t testing.TB, config *tls.Config) []byte {
	t.Helper()
	client, server := net.Pipe()
	defer server.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		tls.Client(client, config).Handshake() // ends when the pipe does
	}()
	head := make([]byte, 5)
	_, err := io.ReadFull(server, head)
	must.Succeed(t, err)
	body := make([]byte, binary.BigEndian.Uint16(head[3:]))
	_, err = io.ReadFull(server, body)
	must.Succeed(t, err)
	server.Close()
	<-done
	return append(head, body...)
}

// longNames are protocol names that make a ClientHello almost as long as one record can be.
func longNames() []string {
	names := make([]string, 250)
	for i := range names {
		names[i] = fmt.Sprintf("%050d", i)
	}
	return names
}

// fragmented returns the same handshake message in records of size bytes.
func fragmented(hello []byte, size int) []byte {
	var out []byte
	for part := hello[5:]; len(part) > 0; part = part[min(len(part), size):] {
		n := min(len(part), size)
		out = append(out, hello[0], hello[1], hello[2], byte(n>>8), byte(n))
		out = append(out, part[:n]...)
	}
	return out
}

// largeHello returns a ClientHello with extensions of this size, in records of the greatest length.
func largeHello(name string, size int) []byte {
	extension := func(kind uint16, content []byte) []byte {
		b := binary.BigEndian.AppendUint16(nil, kind)
		return append(binary.BigEndian.AppendUint16(b, uint16(len(content))), content...)
	}
	host := append([]byte{0, 0, byte(len(name))}, name...)
	extensions := append(extension(21, make([]byte, size)), extension(0, append([]byte{0, byte(len(host))}, host...))...) // padding first
	hello := append([]byte{3, 3}, make([]byte, 32)...)
	hello = append(hello, 0, 0, 2, 0x13, 1, 1, 0)
	hello = append(binary.BigEndian.AppendUint16(hello, uint16(len(extensions))), extensions...)
	message := append([]byte{1, byte(len(hello) >> 16), byte(len(hello) >> 8), byte(len(hello))}, hello...)
	return fragmented(append([]byte{22, 3, 1, 0, 0}, message...), 1<<14)
}

func TestTheServerNameIsFoundInEveryClientHello(t *testing.T) {
	for name, config := range map[string]*tls.Config{
		"post-quantum": {CurvePreferences: []tls.CurveID{tls.X25519MLKEM768}},
		"TLS 1.2":      {MaxVersion: tls.VersionTLS12},
		"12 KB":        {NextProtos: longNames()},
	} {
		config.ServerName = "a.example.com"
		hello := helloOf(t, config)
		for _, size := range []int{1, 100, 1 << 14} {
			stream := fragmented(hello, size)
			var hello sniff.ClientHello
			for n := range len(stream) {
				if hello.Add(stream[:n]) {
					t.Fatalf("%s in records of %d bytes: complete after %d of %d bytes", name, size, n, len(stream))
				}
			}
			done := hello.Add(append(stream, "more"...))
			if got := relay.ServerName(hello.Message); !done || got != config.ServerName {
				t.Errorf("%s in records of %d bytes: %q, complete: %v", name, size, got, done)
			}
		}
	}
	var hello sniff.ClientHello
	if done := hello.Add(helloOf(t, &tls.Config{InsecureSkipVerify: true})); !done || hello.Message == nil || relay.ServerName(hello.Message) != "" {
		t.Errorf("without a name: %q, complete: %v", relay.ServerName(hello.Message), done)
	}
}

func TestWhatIsNoClientHelloHasNoServerName(t *testing.T) {
	for _, text := range []string{"\x10\x0c\x00\x04MQTT", "GET / HTTP/1.1", "\x16\x02", "\x16\x03\x01\x00\x00", "\x16\x03\x01\x00\x01\x02"} {
		var hello sniff.ClientHello
		if done := hello.Add([]byte(text)); !done || hello.Message != nil {
			t.Errorf("%q: %q, complete: %v", text, hello.Message, done)
		}
	}
	if new(sniff.ClientHello).Add(nil) {
		t.Error("nothing is complete")
	}
}

func FuzzClientHello(f *testing.F) {
	hello := helloOf(f, &tls.Config{ServerName: "a.example.com", CurvePreferences: []tls.CurveID{tls.X25519}})
	f.Add(hello)
	f.Add(fragmented(hello, 50))
	testfuzz.Fuzz(f, func(t *testing.T, b []byte) {
		var whole sniff.ClientHello
		complete := whole.Add(b)
		if !bytes.Contains(whole.Message, []byte(relay.ServerName(whole.Message))) {
			t.Error("the name is not a part of the message")
		}
		for _, pieces := range testfuzz.Splits(b) {
			var split sniff.ClientHello
			var received []byte
			done := false
			for i := 0; i < len(pieces) && !done; i++ {
				received = append(received, pieces[i]...)
				done = split.Add(received)
			}
			if done != complete || !bytes.Equal(split.Message, whole.Message) {
				t.Fatalf("in pieces %x, %t; whole %x, %t", split.Message, done, whole.Message, complete)
			}
		}
	})
}

func TestTLSThatIsPassedThroughGoesByItsServerName(t *testing.T) {
	t.Parallel()
	for name, hello := range map[string][]byte{
		"in one record":    helloOf(t, &tls.Config{ServerName: "A.example.com"}),
		"in many":          fragmented(helloOf(t, &tls.Config{ServerName: "a.example.com"}), 100),
		"in several":       largeHello("a.example.com", 50_000),
		"larger than most": fragmented(helloOf(t, &tls.Config{ServerName: "a.example.com", NextProtos: longNames()}), 1<<13),
	} {
		t.Run(name, func(t *testing.T) {
			a, rest := newEndpoint(t, nil), newEndpoint(t, nil)
			s := settings(TCP)
			s.Routes = routesTo(s, true, choice{"a", sniRule("a.example.com"), a.addr})
			r := newRig(t, s, rest.addr)
			client := r.dial(t)
			for _, part := range [][]byte{hello[:3], hello[3:200], hello[200:]} { // each in a segment
				send(t, client, part)
			}
			server := a.next(t)
			got := make([]byte, len(hello))
			_, err := io.ReadFull(server, got)
			must.Succeed(t, err)
			if !bytes.Equal(got, hello) {
				t.Error("the endpoint got something else than the client has sent")
			}
			send(t, server, []byte("answer"))
			receiveText(t, client, "answer")
			hangUp(t, client, server)
			if line := r.wantClosed(t, "client_closed"); !strings.EqualFold(line.ServerName, "a.example.com") {
				t.Errorf("the access log has the name %q", line.ServerName)
			}
		})
	}
}

func TestAConnectionWithoutTLSTakesTheDefault(t *testing.T) {
	t.Parallel()
	a, rest := newEndpoint(t, nil), newEndpoint(t, nil)
	s := settings(TCP)
	s.Routes = routesTo(s, true, choice{"a", sniRule("*"), a.addr})
	r := newRig(t, s, rest.addr)
	client := r.dial(t)
	send(t, client, []byte("hello"))
	receiveText(t, rest.next(t), "hello")
}

func TestAClientHelloMustBeCompleteInTimeAndNotTooLarge(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sent   []byte
		reason string
	}{
		"nothing":  {nil, "tls_timeout"},
		"half":     {helloOf(t, &tls.Config{ServerName: "a.example.com"})[:100], "tls_timeout"},
		"too much": {bytes.Repeat([]byte("\x16\x03\x01\x00\x04\x01\xff\xff\xff"), maxClientHello/9+1), "tls_failed"},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEndpoint(t, nil)
			s := settings(TCP)
			s.Routes = routesTo(s, true, choice{"a", sniRule("*"), e.addr})
			if c.reason == "tls_timeout" {
				s.HandshakeTimeout = 50 * time.Millisecond
			}
			r := newRig(t, s, e.addr)
			client := r.dial(t)
			client.Write(c.sent) // it may be closed meanwhile
			r.wantRefused(t, c.reason, 400)
		})
	}
}

func TestAClientHelloAndEarlyDataMayComeWithThePROXYHeader(t *testing.T) {
	t.Parallel()
	a, rest := newEndpoint(t, nil), newEndpoint(t, nil)
	s := settings(TCP)
	s.Trust = prefixes("127.0.0.0/8")
	s.Routes = routesTo(s, true, choice{"a", sniRule("a.example.com"), a.addr})
	r := newRig(t, s, rest.addr)
	hello := append(largeHello("a.example.com", 100), make([]byte, 3000)...) // with early data
	nothing := append([]byte{4, 600 >> 8, 600 & 0xff}, make([]byte, 600)...) // so long that the rest is read with the header
	addresses := []byte{192, 0, 2, 1, 192, 0, 2, 1, 4, 0, 4, 0}
	send(t, r.dial(t), append(rawV2(0x21, 0x11, 12+603, append(addresses, nothing...)), hello...))
	got := make([]byte, len(hello))
	_, err := io.ReadFull(a.next(t), got)
	must.Succeed(t, err)
	if !bytes.Equal(got, hello) {
		t.Error("the endpoint got something else than the client has sent")
	}
}

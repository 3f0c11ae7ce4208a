package probe

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

func FuzzConnack(f *testing.F) {
	for _, seed := range []string{
		"\x20\x02\x00\x00", "\x20\x03\x00\x00\x00", "\x20\x07\x00\x9c\x04\x1c\x00\x01x", "\x20\xff\xff\xff\xff\x01", "\x15\x03\x03", "\x20\x80\x80\x80\x00", "",
	} {
		f.Add([]byte(seed), false)
	}
	testfuzz.Fuzz(f, func(t *testing.T, b []byte, v5 bool) {
		asked := byte(4)
		if v5 {
			asked = 5
		}
		source := bytes.NewReader(b)
		a, err := readConnack(bufio.NewReader(io.LimitReader(source, maxMQTTResponse)), asked)
		for _, pieces := range testfuzz.Readers(b) {
			split, splitErr := readConnack(bufio.NewReader(io.LimitReader(pieces, maxMQTTResponse)), asked)
			if split != a || fmt.Sprint(splitErr) != fmt.Sprint(err) {
				t.Fatalf("in pieces %+v, %v; whole %+v, %v", split, splitErr, a, err)
			}
		}
		if err != nil {
			return
		}
		if b[0] != 0x20 || a.level > asked {
			t.Fatalf("% x is taken for a CONNACK of level %d", b, a.level)
		}
		refusal := a.healthError()
		if a.accepted() && a.malformed() {
			t.Fatalf("%+v is both accepted and malformed", a)
		}
		if a.malformed() && refusal == nil {
			t.Fatalf("%+v is malformed and yet alive", a)
		}
		if refusal != nil && len(refusal.Error()) > 200 {
			t.Fatalf("%d bytes of error", len(refusal.Error()))
		}
	})
}

func FuzzAfterConnack(f *testing.F) {
	for _, seed := range []string{"\xd0\x00", "\x31\x05\x00\x01t\x00x\xd0\x00", "\xe0\x02\x9c\x00", "\xe0\x00", "\x30\xff\x7f"} {
		f.Add([]byte(seed))
	}
	testfuzz.Fuzz(f, func(t *testing.T, b []byte) {
		var sent bytes.Buffer
		err := MQTT{}.ping(&sent, bufio.NewReader(bytes.NewReader(b)))
		if left := strings.HasSuffix(sent.String(), "\xe0\x00"); left != (err == nil) {
			t.Fatalf("sent % x and returned %v", sent.Bytes(), err)
		}
		for _, pieces := range testfuzz.Readers(b) {
			splitErr := MQTT{}.ping(io.Discard, bufio.NewReader(pieces))
			if fmt.Sprint(splitErr) != fmt.Sprint(err) {
				t.Fatalf("in pieces: %v, whole: %v", splitErr, err)
			}
		}
	})
}

func FuzzResponse(f *testing.F) {
	for _, seed := range []string{
		"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}",
		"HTTP/1.1 503 Service Unavailable\r\nRetry-After: 15\r\n\r\nstarting",
		"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 404 Not Found\r\n\r\n",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n10\r\nemqx is running\n\r\n0\r\n\r\n",
	} {
		f.Add([]byte(seed))
	}
	request, err := http.NewRequest(http.MethodGet, "http://10.0.0.21:18083/", nil)
	if err != nil {
		f.Fatal(err)
	}
	testfuzz.Fuzz(f, func(t *testing.T, b []byte) {
		for _, judge := range []func(string, *http.Response) error{checkAvailability, checkStatus} {
			response, err := readResponse(bufio.NewReader(bytes.NewReader(b)), request)
			if err != nil {
				return
			}
			verdict := judge("/status", response)
			if verdict != nil && len(verdict.Error()) > 200 {
				t.Fatalf("%d bytes of error", len(verdict.Error()))
			}
			for _, pieces := range testfuzz.Readers(b) {
				response := must.Value(readResponse(bufio.NewReader(pieces), request))(t)
				if split := judge("/status", response); fmt.Sprint(split) != fmt.Sprint(verdict) {
					t.Fatalf("in pieces: %v, whole: %v", split, verdict)
				}
			}
		}
	})
}

// replayedConn is a connection from which only prepared bytes can be read.
type replayedConn struct {
	net.Conn
	from io.Reader
}

func (c replayedConn) Read(p []byte) (int, error) { return c.from.Read(p) }

// FuzzClient checks the client of the delivery check from its subscription on.
func FuzzClient(f *testing.F) {
	packets := slices.Concat([]byte("\x90\x04\x00\x01\x00\x00"), mqtt.AppendPublish(nil, "t", "node"), []byte("\xe0\x01\x8e"))
	f.Add(packets, false)
	f.Add(slices.Concat(ws.AppendFrame(nil, packets[:9]), ws.AppendFrame(nil, packets[9:])), true)
	f.Add([]byte("\x90\x04\x00\x01\x00\x87"), false)
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte, isWebSocket bool) {
		receiveAll := func(r io.Reader) (topics []string, err error) {
			if isWebSocket {
				r = &webSocket{conn: &conn{Conn: &dial.Conn{Conn: replayedConn{from: r}}}, decoder: ws.NewDecoder(false)}
			}
			c := &Client{r: bufio.NewReader(r), w: io.Discard}
			if err := c.subscribeAndWait([]string{"t"}); err != nil {
				return nil, err
			}
			for {
				topic, err := c.Receive()
				if err != nil {
					return topics, err
				}
				topics = append(topics, topic)
			}
		}
		want, wantErr := receiveAll(bytes.NewReader(stream))
		for _, pieces := range testfuzz.Readers(stream) {
			if got, err := receiveAll(pieces); !slices.Equal(got, want) || err.Error() != wantErr.Error() {
				t.Fatalf("in pieces %q, %v; whole %q, %v", got, err, want, wantErr)
			}
		}
	})
}

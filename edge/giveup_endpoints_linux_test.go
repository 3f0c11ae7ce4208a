package edge

import (
	"bufio"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Every message of a client ends with an order, which tells the endpoint what to do. So the endpoints need no parsers.
const (
	orderAccept  = "accept;"  // send CONNACK
	orderPing    = "ping;"    // send pong
	orderFlood   = "flood;"   // send more than the sockets can hold, and never finish
	orderSilence = "silence;" // send nothing; the client's id precedes it

	pong      = "pong"
	floodSize = 512 << 10
	connack   = "\x20\x02\x00\x00"
)

// Responses of a hook server, in the encoding of Protocol Buffers.
const (
	registeredHooks = "\x0a\x15\x0a\x13client.authenticate" // LoadedResponse
	clientAllowed   = "\x18\x01"                            // ValuedResponse
)

// obedientEndpoints serve all protocols. They end a connection or request only if the edge does, so whatever the edge
// forgets stays visible.
type obedientEndpoints struct {
	stream, web string   // addresses; web also serves WebSocket and gRPC
	silenced    sync.Map // the channels of arrival, by order
}

func startObedientEndpoints(t *testing.T) *obedientEndpoints {
	t.Helper()
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	listen := func() net.Listener {
		ln, err := (&net.ListenConfig{Control: smallBuffers}).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { ln.Close() })
		return ln
	}
	stream, web := listen(), listen()
	e := &obedientEndpoints{stream: stream.Addr().String(), web: web.Addr().String()}
	server := &http.Server{Handler: e, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(func() { server.Close() })
	running.Go(func() { server.Serve(web) })
	running.Go(func() {
		for {
			c, err := stream.Accept()
			if err != nil {
				return
			}
			go e.serveMQTT(c, bufio.NewReader(c), func(packet string) string { return packet })
		}
	})
	return e
}

// smallBuffers lets floodSize fill all sockets on its way. With the large segments of the loopback interface, the
// kernel would give the edge's sockets megabytes.
func smallBuffers(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, 1400)
		unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, 16<<10)
	})
}

func (e *obedientEndpoints) serveMQTT(c net.Conn, r *bufio.Reader, frame func(string) string) {
	defer c.Close()
	for {
		message, err := r.ReadString(';')
		switch {
		case err != nil:
			return
		case strings.HasSuffix(message, orderAccept):
			io.WriteString(c, frame(connack))
		case strings.HasSuffix(message, orderPing):
			io.WriteString(c, frame(mqttPublish(pong)))
		case strings.HasSuffix(message, orderFlood):
			io.WriteString(c, strings.Repeat(frame(mqttPublish(strings.Repeat(pong, 25))), floodSize/100))
		default:
			e.noteSilence(message)
		}
	}
}

func (e *obedientEndpoints) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != "" && !strings.HasSuffix(r.Header.Get("Order"), orderSilence) {
		e.serveWebSocket(w, r)
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	frame := func(message string) string { return message }
	if r.ProtoMajor == 2 {
		frame = func(text string) string { return grpcFrame(clientAllowed + unknownField(text)) }
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	}
	switch order := r.Header.Get("Order") + string(body); {
	case strings.HasSuffix(r.URL.Path, "/OnProviderLoaded"):
		io.WriteString(w, grpcFrame(registeredHooks))
	case strings.HasSuffix(order, orderFlood):
		io.WriteString(w, frame(strings.Repeat(pong, floodSize/len(pong))))
		if !strings.Contains(r.URL.Path, "exhook") { // the edge forwards only complete responses to hooks
			http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	case strings.HasSuffix(order, orderSilence):
		e.noteSilence(order)
		<-r.Context().Done()
	default:
		io.WriteString(w, frame(pong))
	}
}

func (e *obedientEndpoints) serveWebSocket(w http.ResponseWriter, r *http.Request) {
	c, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	accept := sha1.Sum([]byte(r.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")) // RFC 6455 section 1.3
	fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Protocol: mqtt\r\nSec-WebSocket-Accept: %s\r\n\r\n", base64.StdEncoding.EncodeToString(accept[:]))
	e.serveMQTT(c, rw.Reader, func(packet string) string { return "\x82" + string([]byte{byte(len(packet))}) + packet })
}

// silence returns the order for the client with this id.
func silence(id int) string { return fmt.Sprintf("%06d%s", id, orderSilence) }

// arrival returns a channel that gets a value when a result of silence has arrived.
func (e *obedientEndpoints) arrival(order string) chan struct{} {
	arrived, _ := e.silenced.LoadOrStore(order, make(chan struct{}, 1))
	return arrived.(chan struct{})
}

func (e *obedientEndpoints) noteSilence(message string) {
	select {
	case e.arrival(message[max(len(message)-len(silence(0)), 0):]) <- struct{}{}:
	default: // the edge has repeated the request
	}
}

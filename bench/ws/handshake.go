package ws

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

const (
	subprotocol = "mqtt"
	bufferSize  = 1024 // Most messages fit into so many bytes.

	// maxClientFrame is the payload at which a client splits a message. With small frames, bulk data would measure the client's writes.
	maxClientFrame = 64 << 10
)

// clientBuffers lends write buffers to the clients, so that idle clients have none.
var clientBuffers sync.Pool

// Open asks for a WebSocket on c, which may have TLS. It sends the headers of a browser, because a proxy may parse and keep them.
func Open(ctx context.Context, c net.Conn, host string) (net.Conn, error) {
	dialer := websocket.Dialer{
		NetDialContext:  func(context.Context, string, string) (net.Conn, error) { return c, nil },
		Subprotocols:    []string{subprotocol},
		ReadBufferSize:  bufferSize,
		WriteBufferSize: maxClientFrame,
		WriteBufferPool: &clientBuffers,
	}
	opened, response, err := dialer.DialContext(ctx, "ws://"+host+"/mqtt", http.Header{
		"Accept-Encoding": {"gzip, deflate, br"},
		"Accept-Language": {"en-US,en;q=0.9"},
		"Cache-Control":   {"no-cache"},
		"Origin":          {"https://" + host},
		"Pragma":          {"no-cache"},
		"User-Agent":      {"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Safari/537.36"},
	})
	if err != nil {
		if response != nil {
			err = fmt.Errorf("%w: %s", err, response.Status)
		}
		return nil, err
	}
	return &conn{Conn: opened}, c.SetDeadline(time.Time{})
}

// Upgrade agrees to a request for a WebSocket, or writes the reason for its refusal to w.
func Upgrade(w http.ResponseWriter, r *http.Request) (net.Conn, error) {
	upgrader := websocket.Upgrader{Subprotocols: []string{subprotocol}, ReadBufferSize: bufferSize, WriteBufferSize: bufferSize}
	upgraded, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return nil, err
	}
	return &conn{Conn: upgraded}, nil
}

// Requested waits for the first byte of in, and reports whether it begins a GET request. No MQTT packet begins with that byte.
func Requested(in *bufio.Reader) bool {
	first, err := in.Peek(1)
	return err == nil && first[0] == 'G'
}

// Accept is Upgrade without an HTTP server. It reads the request from in, which buffers c. An invalid request gets no response.
func Accept(c net.Conn, in *bufio.Reader) (net.Conn, error) {
	request, err := http.ReadRequest(in)
	if err != nil {
		return nil, err
	}
	return Upgrade(hijacker{ResponseWriter: httptest.NewRecorder(), conn: c, in: in}, request)
}

// hijacker hands a connection to the library, which takes it only from a ResponseWriter.
type hijacker struct {
	http.ResponseWriter
	conn net.Conn
	in   *bufio.Reader
}

func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.conn, bufio.NewReadWriter(h.in, bufio.NewWriterSize(h.conn, bufferSize)), nil
}

package broker

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

// upgrade performs the WebSocket handshake for any path and origin, and returns the stream of MQTT packets. Any other input gets an
// HTTP error.
func upgrade(c net.Conn) (io.ReadWriteCloser, error) {
	if err := c.SetReadDeadline(time.Now().Add(connectTimeout)); err != nil {
		return nil, err
	}
	r := bufio.NewReader(c)
	request, err := http.ReadRequest(r)
	if err != nil {
		if !isConnectionError(err) {
			sendStatus(c, http.StatusBadRequest)
		}
		return nil, fmt.Errorf("WebSocket handshake: %w", err)
	}
	upgrader := websocket.Upgrader{
		Subprotocols: []string{"mqtt"},
		CheckOrigin:  func(*http.Request) bool { return true },
		Error:        func(_ http.ResponseWriter, _ *http.Request, status int, _ error) { sendStatus(c, status) },
	}
	ws, err := upgrader.Upgrade(hijacked{conn: c, r: r}, request, nil)
	if err != nil {
		return nil, err
	}
	return codec.WebSocket(ws), nil
}

// isConnectionError reports whether a read has failed because the connection has ended or timed out, and not because of bad input.
func isConnectionError(err error) bool {
	_, failed := errors.AsType[*net.OpError](err)
	return failed || errors.Is(err, io.EOF)
}

// sendStatus sends the last response of a connection.
func sendStatus(w io.Writer, status int) {
	_, _ = fmt.Fprintf(w, "HTTP/1.1 %d %s\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", status, http.StatusText(status))
}

// hijacked lets the WebSocket library upgrade a connection without an HTTP server.
type hijacked struct {
	http.ResponseWriter
	conn net.Conn
	r    *bufio.Reader
}

func (h hijacked) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.conn, bufio.NewReadWriter(h.r, bufio.NewWriter(h.conn)), nil
}

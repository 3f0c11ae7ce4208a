package e2e

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// openMQTTWebSocket opens a WebSocket with the subprotocol mqtt. config is used only for a wss URL. The caller must close the result.
func openMQTTWebSocket(t testing.TB, from *net.Dialer, config *tls.Config, url string) *websocket.Conn {
	t.Helper()
	dialer := websocket.Dialer{NetDialContext: from.DialContext, Subprotocols: []string{"mqtt"}, TLSClientConfig: config, HandshakeTimeout: patience()}
	c, response, err := dialer.Dial(url, nil)
	must.Succeed(t, err)
	response.Body.Close()
	return c
}

// greetingWebSocket starts an endpoint that responds to the first message of a WebSocket with a CONNACK, and then sends a short greeting as
// the topic of a message.
func greetingWebSocket(t *testing.T, greeting func(*http.Request) string) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		upgrader := websocket.Upgrader{Subprotocols: []string{"mqtt", "chat"}}
		c, err := upgrader.Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer c.Close()
		topic := greeting(r)
		c.ReadMessage()
		c.WriteMessage(websocket.BinaryMessage, []byte{packetConnack, 2, 0, 0})
		c.WriteMessage(websocket.BinaryMessage, append([]byte{packetPublish, byte(2 + len(topic)), 0, byte(len(topic))}, topic...))
		c.ReadMessage()
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// greetingOf logs in, and returns the greeting of a [greetingWebSocket], or "refused".
func greetingOf(c *websocket.Conn, clientID string) string {
	c.SetReadDeadline(time.Now().Add(patience()))
	c.WriteMessage(websocket.BinaryMessage, testmqtt.Connect(clientID, 0))
	c.ReadMessage()
	if _, message, err := c.ReadMessage(); err == nil {
		return string(message[4:])
	}
	return "refused"
}

// finalFrame is the bit of a frame's first byte that ends a message (RFC 6455 section 5.2).
const finalFrame = 0x80

// serverFrame returns an unmasked frame. The payload must be shorter than 64 KiB.
func serverFrame(opcode byte, payload []byte) []byte {
	const twoByteLength = 126
	if size := len(payload); size >= twoByteLength {
		return append([]byte{finalFrame | opcode, twoByteLength, byte(size >> 8), byte(size)}, payload...)
	}
	return append([]byte{finalFrame | opcode, byte(len(payload))}, payload...)
}

// clientFrame is like serverFrame, but masks the payload.
func clientFrame(opcode byte, payload []byte) []byte {
	const masked = 0x80
	key, frame := []byte{1, 2, 3, 4}, serverFrame(opcode, payload)
	headerSize := len(frame) - len(payload)
	frame[1] |= masked
	for i := range payload {
		frame[headerSize+i] ^= key[i%len(key)]
	}
	return slices.Insert(frame, headerSize, key...)
}

package codec

import (
	"errors"
	"io"

	"github.com/gorilla/websocket"
)

// WebSocket adapts a WebSocket connection to a byte stream. Each write is one binary message.
func WebSocket(c *websocket.Conn) io.ReadWriteCloser { return &stream{Conn: c} }

type stream struct {
	*websocket.Conn
	unread []byte
}

func (s *stream) Read(p []byte) (int, error) {
	for len(s.unread) == 0 {
		kind, message, err := s.ReadMessage()
		if err != nil {
			return 0, err
		}
		if kind != websocket.BinaryMessage {
			return 0, errors.New("MQTT in a WebSocket message that is not binary")
		}
		s.unread = message
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

func (s *stream) Write(p []byte) (int, error) {
	if err := s.WriteMessage(websocket.BinaryMessage, p); err != nil {
		return 0, err
	}
	return len(p), nil
}

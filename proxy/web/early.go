package web

import (
	"bufio"
	"bytes"
	"net"
)

// halfCloser has CloseWrite, with which ReverseProxy passes on the endpoint's half-close.
type halfCloser interface {
	net.Conn
	CloseWrite() error
}

// upgradedClient is a client's connection after a WebSocket upgrade. Read begins with the client's first frame, even if the client has sent
// that frame without waiting for status 101, or has sent surplus empty lines after its request.
type upgradedClient struct {
	halfCloser
	early           []byte // What net/http has read beyond the request.
	dropsEmptyLines bool   // Until the first frame.
}

// withEarlyBytes takes the bytes that net/http has buffered. ReverseProxy would drop them (golang/go#80875). They are removed from
// buffered, so that a ReverseProxy without that fault does not send them a second time.
//
// Empty lines that arrive later are dropped only for an MQTT client, because some tunnels send arbitrary bytes instead of frames.
func withEarlyBytes(client halfCloser, buffered *bufio.Reader, isMQTT bool) *upgradedClient {
	early := make([]byte, buffered.Buffered())
	_, _ = buffered.Read(early) // It cannot fail, because it only empties the buffer.
	return &upgradedClient{halfCloser: client, early: bytes.TrimLeft(early, "\r\n"), dropsEmptyLines: isMQTT}
}

// Read drops CR and LF before the first frame. No valid frame begins with either.
func (c *upgradedClient) Read(p []byte) (int, error) {
	for {
		n, err := c.readEarlyFirst(p)
		if !c.dropsEmptyLines || n == 0 {
			return n, err
		}
		n = copy(p, bytes.TrimLeft(p[:n], "\r\n"))
		c.dropsEmptyLines = n == 0
		if n > 0 || err != nil {
			return n, err
		}
	}
}

func (c *upgradedClient) readEarlyFirst(p []byte) (int, error) {
	if len(c.early) == 0 {
		c.early = nil // An idle connection must not keep the buffer.
		return c.halfCloser.Read(p)
	}
	n := copy(p, c.early)
	c.early = c.early[n:]
	return n, nil
}

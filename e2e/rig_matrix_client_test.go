package e2e

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// action is what a client asks of the application. It is the topic of a message, or the last part of a path.
type action string

const (
	reply  action = "reply"  // a complete response
	hold   action = "hold"   // the beginning of a response, which then stalls
	flood  action = "flood"  // a large message, which the client does not read; then the response stalls
	upload action = "upload" // the beginning of a request body, which then stalls
)

// refusal is the status with which a request or a call was refused.
type refusal string

func (r refusal) Error() string { return string(r) }

// peer is a connection to mqedge, of a client or of a load balancer.
type peer struct {
	*tls.Conn
	protocol
	ctx     context.Context // ends with the test
	header  http.Header     // sent with each request
	timeout time.Duration   // for each step

	// ask returns when the response to the action has begun; for reply, when it has ended.
	ask func(action) error
}

// Close does not wait for mqedge to take a TLS alert.
func (p *peer) Close() error { return p.NetConn().Close() }

func talkMQTT(p *peer) error { return talkMQTTOver(p, p.Conn) }

func talkMQTTOver(p *peer, c net.Conn) error {
	if _, err := c.Write(testmqtt.Connect("device", 0)); err != nil {
		return err
	}
	if err := expectBytes(c, "\x20\x02\x00\x00"); err != nil {
		return fmt.Errorf("CONNACK: %w", err)
	}
	p.ask = func(a action) error {
		p.SetDeadline(time.Now().Add(p.timeout))
		if _, err := fmt.Fprintf(c, "%c%c\x00%c%s\x00\x01", packetPublishQ1, len(a)+4, len(a), a); err != nil {
			return err
		}
		return expectBytes(c, "\x40\x02\x00\x01") // PUBACK
	}
	return nil
}

func (p *peer) dialed(context.Context, string, string) (net.Conn, error) { return p.Conn, nil }

func talkWebSocket(p *peer) error {
	dialer := websocket.Dialer{NetDialTLSContext: p.dialed, Subprotocols: []string{"mqtt"}}
	ws, response, err := dialer.Dial("wss://edge.example/mqtt", p.header)
	if response != nil {
		response.Body.Close()
	}
	if err != nil {
		return err
	}
	p.SetDeadline(time.Now().Add(p.timeout))
	return talkMQTTOver(p, &webSocketStream{Conn: p.Conn, ws: ws})
}

// webSocketStream reads and writes the payload of WebSocket messages.
type webSocketStream struct {
	net.Conn
	ws      *websocket.Conn
	message io.Reader
}

func (s *webSocketStream) Read(b []byte) (n int, err error) {
	for n == 0 && err == nil {
		if s.message == nil {
			_, s.message, err = s.ws.NextReader()
		} else if n, err = s.message.Read(b); errors.Is(err, io.EOF) {
			s.message, err = nil, nil
		}
	}
	return n, err
}

func (s *webSocketStream) Write(b []byte) (int, error) {
	return len(b), s.ws.WriteMessage(websocket.BinaryMessage, b)
}

const (
	servicePath = "/matrix.Service/"
	emptyCall   = "\x00\x00\x00\x00\x00" // a gRPC message of zero bytes; also the body of HTTP requests and responses
)

// talkHTTP starts HTTP/1.1, HTTP/2 or gRPC. All requests use this one connection.
func talkHTTP(p *peer) error {
	transport := &http.Transport{DialTLSContext: p.dialed, Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP1(!p.multiplexed)
	transport.Protocols.SetHTTP2(p.multiplexed)
	transport.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 16 << 10} // so that a flood stays in mqedge
	c, err := transport.NewClientConn(p.ctx, "https", "edge.example:443")
	if err != nil {
		return err
	}
	p.SetDeadline(time.Time{})
	p.ask = func(a action) error {
		ctx, cancel := context.WithCancelCause(p.ctx)
		defer time.AfterFunc(p.timeout, func() { cancel(context.DeadlineExceeded) }).Stop()
		request, err := p.request(ctx, a)
		if err != nil {
			return err
		}
		response, err := c.RoundTrip(request)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err) // HTTP/2 would report the timeout as a cancellation
		}
		if err = refusalIn(response); err != nil || a == reply {
			defer response.Body.Close()
			defer cancel(nil) // Close waits for a stalled request body
			if _, failed := io.Copy(io.Discard, response.Body); err == nil {
				err = failed
			}
			if status := response.Trailer.Get("Grpc-Status"); status != "" && status != "0" {
				return fmt.Errorf("grpc-status %s in the trailers", status)
			}
		}
		return err
	}
	return nil
}

func (p *peer) request(ctx context.Context, a action) (*http.Request, error) {
	var body io.Reader = strings.NewReader(emptyCall)
	if a == upload {
		body = io.MultiReader(body, stalledReader{ctx})
	}
	request, err := http.NewRequestWithContext(ctx, "POST", "https://edge.example"+servicePath+string(a), body)
	if err != nil {
		return nil, err
	}
	request.Header = p.header.Clone()
	if p.key == "grpc" {
		request.Header.Set("Content-Type", "application/grpc")
		request.Header.Set("Te", "trailers")
	}
	return request, nil
}

// refusalIn returns the status of a refused request, or the trailers-only status of a call.
func refusalIn(r *http.Response) error {
	if r.StatusCode != http.StatusOK {
		return refusal(fmt.Sprint("status ", r.StatusCode))
	}
	if status := r.Header.Get("Grpc-Status"); status != "" {
		return refusal("grpc-status " + status)
	}
	return nil
}

// stalledReader returns nothing until its context ends.
type stalledReader struct{ ctx context.Context }

func (s stalledReader) Read([]byte) (int, error) {
	<-s.ctx.Done()
	return 0, s.ctx.Err()
}

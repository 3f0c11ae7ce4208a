package web

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Take takes a connection away from the HTTP server, because its latest request begins another protocol, such as MQTT over WebSocket.
// unread has the request and the bytes that were read after it. Take must not block. After an error the connection is closed.
type Take func(unread []byte) (Successor, error)

// Successor serves a connection after [Take]. Closing the [Conn] then calls these methods, which work as in [relay.Pair].
type Successor interface {
	Close(why relay.Reason)
	CloseGracefully(why relay.Reason, final []byte, maxWait time.Duration)
}

// passOn gives the connection to take. If that succeeds, the request is not logged, because the successor writes its own line.
func (x *exchange) passOn(take Take) {
	_, buffered, err := http.NewResponseController(x.ResponseWriter).Hijack()
	if err != nil { // HTTP/2 cannot be hijacked.
		x.refuse(Failure{http.StatusBadRequest, reason.BadRequest, "this request requires HTTP/1.1", err})
		return
	}
	after, _ := buffered.Reader.Peek(buffered.Reader.Buffered())
	err = x.conn.replaceBy(func() (Successor, error) { return take(append(headOf(x.request), after...)) })
	if err == nil {
		x.passedOn = true
		return
	}
	x.status, x.reason = statusClientGone, reason.ClientGone
	if !errors.Is(err, net.ErrClosed) {
		x.status, x.reason, x.err = http.StatusInternalServerError, reason.LocalLimit, err
	}
	x.conn.closeNow()
}

// replaceBy lets a successor continue with the connection. If the connection is already closing, the successor is closed too.
func (c *Conn) replaceBy(take func() (Successor, error)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	successor, err := take()
	if err != nil {
		return err
	}
	c.closed, c.successor = true, successor
	if c.closing {
		successor.CloseGracefully(c.reason, nil, 0)
	}
	return nil
}

// headOf reconstructs the head of a request. Only the order and the case of the fields may differ from the original.
func headOf(r *http.Request) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s %s\r\nHost: %s\r\n", r.Method, r.RequestURI, r.Proto, r.Host)
	for _, coding := range r.TransferEncoding { // net/http removes the field
		fmt.Fprintf(&b, "Transfer-Encoding: %s\r\n", coding)
	}
	r.Header.Write(&b)
	b.WriteString("\r\n")
	return b.Bytes()
}

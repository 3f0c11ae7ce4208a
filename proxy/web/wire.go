package web

import (
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// wire wraps a client's net.Conn for net/http. It counts bytes for parent, applies the idle timeout and the memory budget, logs the
// requests that net/http rejects, and recovers panics.
type wire struct {
	net.Conn
	parent *Conn
}

func (w *wire) Read(p []byte) (int, error) {
	return w.parent.guardedIO(func() (int, error) { return w.read(p) })
}

func (w *wire) Write(p []byte) (int, error) {
	return w.parent.guardedIO(func() (int, error) { return w.write(p) })
}

func (w *wire) read(p []byte) (int, error) {
	c := w.parent
	for {
		upgraded := c.lastActive.Load() != 0 // Only a connection that has become a WebSocket sets lastActive.
		if upgraded {
			w.Conn.SetReadDeadline(time.Now().Add(c.idleTimeout))
		}
		n, err := w.Conn.Read(p)
		switch {
		case n > 0:
			if c.received(n); !c.chargeIfRequestHead(n) {
				return 0, c.refuseHead()
			}
			c.streamGate.throttle(p[:n]) // Slows down HTTP/2 floods.
		case !dial.IsTimeout(err): // Only timeouts need handling.
		case !upgraded:
			c.timedOut()
		case time.Since(time.Unix(0, c.lastActive.Load())) < c.idleTimeout:
			continue // The WebSocket is not idle, because the endpoint has sent something.
		default:
			c.setReason(relay.IdleTimeout)
		}
		return n, err
	}
}

func (w *wire) write(p []byte) (int, error) {
	c := w.parent
	c.logRejections(p) // Looks for net/http's own error responses.
	w.limitWrite()
	n, err := w.Conn.Write(p)
	if err != nil || n < len(p) {
		c.frameWatcher.stop() // The boundaries of HTTP/2 frames are lost.
	} else {
		w.Conn.SetWriteDeadline(time.Time{}) // TLS may have to respond to a KeyUpdate long after this write.
	}
	c.toClient.Add(uint64(n))
	c.client.Counters.ToClient.Add(uint64(n))
	c.touch()
	return n, err
}

// limitWrite sets the write deadline, in case the client stops reading. Closing needs it too, because TLS then writes close_notify.
func (w *wire) limitWrite() {
	w.Conn.SetWriteDeadline(time.Now().Add(w.parent.idleTimeout))
}

func (w *wire) CloseWrite() error {
	half, ok := w.Conn.(interface{ CloseWrite() error })
	if !ok {
		return errors.ErrUnsupported
	}
	_, err := w.parent.guardedIO(func() (int, error) {
		w.limitWrite()
		return 0, half.CloseWrite()
	})
	return err
}

// Close is called by net/http when it has sent all responses. If the client may still be sending a request, Close first lingers: it reads
// and discards input for a while. Unread input would cause a TCP reset, which could destroy the response. [Conn.closeNow] does not linger,
// and interrupts a Close that does.
func (w *wire) Close() error {
	if w.parent.mustLinger.Load() || w.parent.expectsRequestAfterGoAway() {
		w.parent.guardAgainstPanic(func() {
			w.limitWrite()
			relay.Linger(w.Conn)
		})
	}
	return w.parent.closeNow()
}

func (w *wire) stateChanged(state http.ConnState) {
	w.parent.guardAgainstPanic(func() { w.parent.stateChanged(state) })
}

func (c *Conn) received(n int) {
	c.fromClient.Add(uint64(n))
	c.client.Counters.FromClient.Add(uint64(n))
	c.touch()
	if !c.client.HTTP2 { // With HTTP/2, the bytes may be a frame that belongs to no request.
		c.mu.Lock()
		c.idle = false
		c.mu.Unlock()
	}
}

// touch notes that bytes moved on an upgraded connection.
func (c *Conn) touch() {
	if c.lastActive.Load() != 0 {
		c.lastActive.Store(time.Now().UnixNano())
	}
}

// timedOut is called when a read has reached its deadline. It logs status 408 if the head of an HTTP/1 request is incomplete. It does
// nothing during a request, because net/http then uses deadlines to interrupt reads.
func (c *Conn) timedOut() {
	c.mu.Lock()
	awaitsRequest := c.state == http.StateNew || c.state == http.StateIdle // Unlike c.idle, StateIdle outlasts a request's first bytes.
	headIncomplete := awaitsRequest && !c.idle && !c.client.HTTP2 && !c.handledOrLogged
	c.handledOrLogged = c.handledOrLogged || headIncomplete // net/http answers a partial line with 400, which must not be logged as well.
	c.mu.Unlock()
	if awaitsRequest {
		c.setReason(relay.IdleTimeout)
	}
	if headIncomplete {
		c.rejected(http.StatusRequestTimeout, reason.ClientTimeout, nil)
	}
}

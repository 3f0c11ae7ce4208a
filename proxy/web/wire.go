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

// wire is a client's connection as net/http sees it. It counts bytes, and ends a connection on which nothing moves.
type wire struct {
	net.Conn
	of *Conn
}

func (w *wire) Read(p []byte) (int, error) {
	return w.of.guardedIO(func() (int, error) { return w.read(p) })
}

func (w *wire) Write(p []byte) (int, error) {
	return w.of.guardedIO(func() (int, error) { return w.write(p) })
}

func (w *wire) read(p []byte) (int, error) {
	c := w.of
	for {
		upgraded := c.lastActive.Load() != 0
		if upgraded {
			w.Conn.SetReadDeadline(time.Now().Add(c.idleTimeout))
		}
		n, err := w.Conn.Read(p)
		switch {
		case n > 0:
			if c.received(n); !c.chargeHead(n) {
				return 0, c.refuseHead()
			}
			c.streams.pass(p[:n])
		case !dial.IsTimeout(err):
		case !upgraded:
			c.timedOut()
		case time.Since(time.Unix(0, c.lastActive.Load())) < c.idleTimeout:
			continue // the endpoint has sent something
		default:
			c.setReason(relay.IdleTimeout)
		}
		return n, err
	}
}

func (w *wire) write(p []byte) (int, error) {
	c := w.of
	c.watchOutput(p)
	w.limitWrite()
	n, err := w.Conn.Write(p)
	if err != nil || n < len(p) {
		c.frames.stop()
	} else {
		w.Conn.SetWriteDeadline(time.Time{}) // TLS may have to respond to a KeyUpdate long after this write.
	}
	c.toClient.Add(uint64(n))
	c.client.Counters.ToClient.Add(uint64(n))
	c.touch()
	return n, err
}

// limitWrite bounds the wait for a client that does not read. Ending the output needs it too, because TLS sends an alert then.
func (w *wire) limitWrite() {
	w.Conn.SetWriteDeadline(time.Now().Add(w.of.idleTimeout))
}

// CloseWrite ends what the client receives.
func (w *wire) CloseWrite() error {
	half, ok := w.Conn.(interface{ CloseWrite() error })
	if !ok {
		return errors.ErrUnsupported
	}
	_, err := w.of.guardedIO(func() (int, error) {
		w.limitWrite()
		return 0, half.CloseWrite()
	})
	return err
}

// Close is called by net/http when it has sent all responses. Others call hangUp, which also ends the lingering.
func (w *wire) Close() error {
	if w.of.unread.Load() {
		w.of.guarded(func() {
			w.limitWrite()
			relay.Linger(w.Conn)
		})
	}
	return w.of.hangUp()
}

// changed is called by net/http.
func (w *wire) changed(state http.ConnState) {
	w.of.guarded(func() { w.of.changed(state) })
}

func (c *Conn) received(n int) {
	c.fromClient.Add(uint64(n))
	c.client.Counters.FromClient.Add(uint64(n))
	c.touch()
	if !c.client.HTTP2 { // there it may be a frame that belongs to no request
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

// timedOut is called when a read has reached its deadline. During a request, net/http interrupts reads in this way.
func (c *Conn) timedOut() {
	c.mu.Lock()
	waiting := c.state == http.StateNew || c.state == http.StateIdle
	begun := waiting && !c.idle && !c.client.HTTP2 && !c.handled
	c.handled = c.handled || begun // in the middle of a line net/http still answers 400, which is not another request
	c.mu.Unlock()
	if waiting {
		c.setReason(relay.IdleTimeout)
	}
	if begun {
		c.rejected(http.StatusRequestTimeout, reason.ClientTimeout, nil)
	}
}

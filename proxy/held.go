package proxy

import (
	"fmt"
	"io"
	"net"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reach"
)

// A client need not wait for its CONNACK (MQTT 3.1.1 section 3.1.4): a device may connect, publish, disconnect and
// close. What it sends after CONNECT is held until an endpoint accepts it, so that no message reaches two endpoints.
// Little is held here; the rest waits in the kernel, which slows the client down. The endpoint gets all of it before the
// client gets the CONNACK: a device that has closed answers that with a reset, and what it still had to send is lost.

const (
	// heldPause is how long the CONNACK waits for more after a message. A client that publishes before its CONNACK does
	// not need it soon, and probably sends DISCONNECT next.
	heldPause = 100 * time.Millisecond
	// closeTimeout is how long an endpoint may take to close after the last message.
	closeTimeout = time.Second
	// maxHeld is how many bytes may be forwarded before the CONNACK, apart from the packet under way.
	maxHeld = 64 << 20
	// heldShare is how many bytes are forwarded before other connections have their turn.
	heldShare = 64 << 10
	largeRead = 16 << 10
)

// noWait is a read deadline for what has arrived.
var noWait = time.Unix(1, 0)

// waitingClient is an MQTT client between its CONNECT and its CONNACK. It implements [reach.Client].
type waitingClient struct {
	stream  *clientStream
	framing framing
	held    []byte        // What the client has sent after CONNECT.
	timeout time.Duration // How long the rest of a packet may take.
	maxAuth int           // The maximum size of an AUTH packet.
}

// Left reports whether the client has closed the connection and left nothing that an endpoint should get.
func (w *waitingClient) Left() bool {
	if !w.stream.tcp.PeerClosed() {
		return false
	}
	next, ok := w.framing.nextByte(w.held)
	if !ok {
		more, _ := w.stream.receive(make([]byte, 512), noWait)
		w.held = append(w.held, more...)
		next, ok = w.framing.nextByte(w.held)
	}
	return !ok || next == mqtt.DisconnectType
}

func (w *waitingClient) Authenticate(endpoint io.ReadWriter, b []byte) (err error) {
	f, buf := w.framing.newFollower(new(mqtt.Follower)), w.stream.scratch[:]
	for {
		_, ok := f.FromServer(b)
		if w.stream.send(b) != nil {
			return reach.ErrClientLeft
		}
		if f.AtServerBoundary() || !ok {
			break
		}
		n, err := endpoint.Read(buf)
		if err != nil {
			return err
		}
		b = buf[:n]
	}
	b, w.held = w.held, nil
	until, size := time.Now().Add(w.timeout), 0
	w.stream.awaited.begin()
	defer w.stream.awaited.end()
	for {
		if len(b) > 0 {
			_, ok := f.FromClient(b)
			if _, err := endpoint.Write(b); err != nil || !ok || f.AtClientBoundary() {
				return err
			}
		}
		if size += len(b); size > w.maxAuth {
			return fmt.Errorf("%w: the client's AUTH packet exceeds max_connect_size", mqtt.ErrTooLarge)
		}
		switch b, err = w.stream.receive(buf, until); {
		case len(b) == 0 && dial.IsTimeout(err):
			return reach.ErrClientSilent
		case len(b) == 0:
			return reach.ErrClientLeft
		}
	}
}

// forward sends the endpoint what the client has sent after CONNECT, up to the end of a packet. It reports whether there was anything, and
// how many bytes the endpoint took. An error is left to the relay, which will see it too.
func (w *waitingClient) forward(upstream net.Conn, f livemove.Packets, t *translate.Translator, closing func() bool) (any bool, sent int) {
	until := time.Now().Add(w.timeout)
	upstream.SetWriteDeadline(until)
	b, buf, messages := w.held, w.stream.scratch[:], 0
	for {
		if len(b) > 0 {
			packets, malformed := b, error(nil)
			if t != nil {
				packets, malformed = t.FromClient(nil, b)
			}
			began, ok := f.FromClient(packets)
			w.stream.counters.MessagesFromClient.Add(uint64(began))
			messages += began
			n, err := upstream.Write(packets)
			if sent += n; err != nil || malformed != nil || !ok || sent/heldShare != (sent-n)/heldShare && w.yield() != nil {
				return true, sent
			}
		}
		wait := noWait
		switch {
		case !f.AtClientBoundary(), t != nil && t.Buffered() > 0:
			wait = until
		case sent > maxHeld || closing():
			return true, sent
		case messages > 0:
			wait = time.Now().Add(heldPause)
		}
		if len(b) == len(buf) && len(buf) < largeRead {
			buf = make([]byte, largeRead)
		}
		var err error
		if b, err = w.stream.receive(buf, wait); len(b) == 0 {
			// EMQX loses what came over WebSocket right before the end of the connection, so it gets time to close after DISCONNECT.
			if messages > 0 && w.framing == (webSocketFraming{}) && !dial.IsTimeout(err) {
				awaitClose(upstream, closeTimeout)
			}
			return sent > 0, sent
		}
	}
}

// yield lets other connections of the event loop have their turn.
func (w *waitingClient) yield() error {
	w.stream.tcp.Wake()
	return w.stream.tcp.Park()
}

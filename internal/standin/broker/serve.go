package broker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

const (
	// connectTimeout is the time from the PROXY header to a complete CONNECT. It is EMQX's mqtt.idle_timeout.
	connectTimeout = 15 * time.Second
	// flushTimeout is how long the remaining packets of an ended connection wait for a client that does not read.
	flushTimeout = 5 * time.Second
)

var (
	errFull   = errors.New("the node is full")
	errKilled = errors.New("the node was killed")
)

func (n *Node) serve(s *socket) {
	stop := context.AfterFunc(n.ctx, func() { _ = s.Close() })
	endEvent := n.runConnection(s)
	stop()
	_ = s.Close()
	n.connections.Add(-1)
	n.emit(endEvent)
}

// runConnection handles a connection from its PROXY header to its last packet. It returns the Refused or Disconnected event.
func (n *Node) runConnection(s *socket) Event {
	refused := func(err error) Event { return Event{Kind: Refused, Client: s.identity(), Err: err} }
	if n.waitWhileHung() == Full {
		return refused(errFull)
	}
	stream, err := s.open()
	if err != nil {
		return refused(err)
	}
	defer stream.Close()
	r := bufio.NewReader(stream)
	connect, err := readConnect(s, r)
	if errors.Is(err, errMalformed) && connect.ProtocolVersion == 5 {
		refuse(stream, 5, packets.ErrPacketTooLarge.Code) // EMQX sends this code for every error of its parser.
	}
	if err != nil {
		return refused(err)
	}
	if err := n.login(s, stream, connect); err != nil {
		return refused(err)
	}

	c := newConn(s, connect)
	n.emit(Event{Kind: Connected, Client: c.client})
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { c.writeLoop(stream) })
	n.cluster.openSession(c, connect)
	readErr := n.readPackets(c, r)
	cause := n.cluster.connClosed(c, readErr)
	_ = s.SetWriteDeadline(time.Now().Add(flushTimeout))
	return Event{Kind: Disconnected, Client: c.client, Err: cause}
}

// login returns nil if a CONNECT is accepted. It sends the CONNACK of a refusal, unless the node is killed.
func (n *Node) login(s *socket, stream io.Writer, connect packets.Packet) error {
	code := validate(connect)
	if code == 0 {
		code = n.authenticate(s, connect)
	}
	if n.killed() {
		return errKilled
	}
	if code == 0 {
		return nil
	}
	refuse(stream, connect.ProtocolVersion, code)
	return fmt.Errorf("login refused with code %#x", code)
}

// authenticate waits for the login delay, and returns the code for CONNACK. The code is meaningless if the node has been killed.
func (n *Node) authenticate(s *socket, connect packets.Packet) byte {
	n.sleep(time.Duration(n.loginDelay.Load()))
	if n.opts.Authenticate == nil || n.killed() {
		return 0
	}
	return n.opts.Authenticate(n.ctx, connect, s.RemoteAddr())
}

// readPackets handles the packets after CONNECT, and returns the error that has ended the reading.
func (n *Node) readPackets(c *conn, r *bufio.Reader) error {
	for {
		_ = c.socket.SetReadDeadline(c.keepAliveDeadline(time.Now())) // If the socket is closed, the read fails too.
		pk, err := codec.Read(r, c.client.ProtocolVersion)
		n.waitWhileHung()
		if err != nil {
			return err
		}
		published := n.cluster.receive(c, pk)
		if published != nil && n.opts.OnMessage != nil {
			n.opts.OnMessage(*published) // It may block, so the lock of the cluster is not held.
		}
	}
}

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

	"github.com/mqedge/mqedge/demo/codec"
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

// serve serves a connection, and reports its end.
func (n *Node) serve(s *socket) {
	stop := context.AfterFunc(n.ctx, func() { _ = s.Close() })
	end := n.steps(s)
	stop()
	_ = s.Close()
	n.connections.Add(-1)
	n.emit(end)
}

// steps is the life of a connection. It returns the event for its end.
func (n *Node) steps(s *socket) Event {
	refused := func(err error) Event { return Event{Kind: Refused, Client: s.identity(), Err: err} }
	if n.awaitRunning() == Full {
		return refused(errFull)
	}
	stream, err := s.open()
	if err != nil {
		return refused(err)
	}
	defer stream.Close()
	r := bufio.NewReader(stream)
	connect, err := readConnect(s, r)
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
	writing.Go(func() { c.write(stream) })
	n.cluster.open(c, connect)
	readErr := n.readPackets(c, r)
	cause := n.cluster.closed(c, readErr)
	_ = s.SetWriteDeadline(time.Now().Add(flushTimeout))
	return Event{Kind: Disconnected, Client: c.client, Err: cause}
}

// readConnect reads the first packet. It fails at the first byte if that does not begin a CONNECT.
func readConnect(s *socket, r *bufio.Reader) (packets.Packet, error) {
	if err := s.SetReadDeadline(time.Now().Add(connectTimeout)); err != nil {
		return packets.Packet{}, err
	}
	first, err := r.Peek(1)
	if err != nil {
		return packets.Packet{}, err
	}
	if first[0] != packets.Connect<<4 {
		return packets.Packet{}, packets.ErrProtocolViolationRequireFirstConnect
	}
	return codec.Read(r, 0)
}

// login returns nil if a CONNECT is accepted. It sends the CONNACK of a refusal, unless the CONNECT is malformed or the node is killed.
func (n *Node) login(s *socket, stream io.Writer, connect packets.Packet) error {
	code, err := validate(connect)
	if err != nil {
		return err
	}
	if code == 0 {
		code = n.authenticate(s, connect)
	}
	if n.killed() {
		return errKilled
	}
	if code == 0 {
		return nil
	}
	refusal := codec.New(packets.Connack, 0)
	refusal.ReasonCode = code
	_ = codec.Write(stream, connect.ProtocolVersion, refusal) // The connection is closed in any case.
	return fmt.Errorf("login refused with code %#x", code)
}

// validate returns the code that refuses a CONNECT whoever has sent it, or 0. It returns an error if the CONNECT is malformed.
func validate(connect packets.Packet) (code byte, err error) {
	switch result := connect.ConnectValidate(); result {
	case packets.CodeSuccess:
	case packets.ErrProtocolViolationFlagNoPassword, packets.ErrProtocolViolationWillFlagNoPayload:
		// MQTT allows an empty password and an empty will message, although the library does not.
	case packets.ErrProtocolViolationProtocolVersion:
		return packets.Err3UnsupportedProtocolVersion.Code, nil
	default:
		return 0, result
	}
	// Before MQTT 5 a client is not told its assigned id, so it could never resume its session.
	needsID := connect.ProtocolVersion < 5 && !connect.Connect.Clean
	if needsID && connect.Connect.ClientIdentifier == "" {
		return packets.Err3ClientIdentifierNotValid.Code, nil
	}
	return 0, nil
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
		n.awaitRunning()
		if err != nil {
			return err
		}
		published := n.cluster.receive(c, pk)
		if published != nil && n.opts.OnMessage != nil {
			n.opts.OnMessage(*published) // It may block, so the lock of the cluster is not held.
		}
	}
}

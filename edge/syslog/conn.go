package syslog

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/resolve"
)

const (
	dialTimeout  = 5 * time.Second
	writeTimeout = 30 * time.Second
	// refusalTime is how long a host may take to answer that nothing listens on a UDP port.
	refusalTime = 100 * time.Millisecond
)

// conn is a connection to a server. Syslog has no acknowledgements, so conn looks for other signs that a message would be lost.
type conn struct {
	net.Conn
	stream        bool
	untriedUDP    bool        // Nothing has been sent yet.
	stopAutoClose func() bool // Cancels the close that the end of dial's context would trigger.
}

// dial returns a connection that closes when ctx ends.
func dial(ctx context.Context, network, address string) (*conn, error) {
	dialer := resolve.Dialer{Timeout: dialTimeout}
	if network == "unix" {
		network = "unixgram"
	}
	c, err := dialer.DialContext(ctx, network, address)
	if errors.Is(err, syscall.EPROTOTYPE) { // the local socket of syslog-ng can be a stream
		network = "unix"
		c, err = dialer.DialContext(ctx, network, address)
	}
	if err != nil {
		return nil, err
	}
	return &conn{
		Conn: c, stream: network == "tcp" || network == "unix", untriedUDP: network == "udp",
		stopAutoClose: context.AfterFunc(ctx, func() { c.Close() }),
	}, nil
}

func (c *conn) close() {
	c.stopAutoClose()
	c.Close()
}

func (c *conn) writeStream(message []byte) error {
	if c.closedByServer() { // The first write after the close would still succeed.
		return fmt.Errorf("%s closed the connection", c.RemoteAddr())
	}
	return c.write(message)
}

func (c *conn) writeDatagram(message []byte) error {
	err := c.write(message)
	for errors.Is(err, syscall.EMSGSIZE) { // Unless it is shortened, the message would fail for ever and hold up later ones.
		message = message[:len(message)*3/4]
		err = c.write(message)
	}
	if err != nil || !c.untriedUDP {
		return err
	}
	// The read below detects ICMP "port unreachable".
	c.untriedUDP = false
	c.SetReadDeadline(time.Now().Add(refusalTime))
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil
}

func (c *conn) write(message []byte) error {
	c.SetWriteDeadline(time.Now().Add(writeTimeout))
	_, err := c.Write(message)
	return err
}

// closedByServer does not block.
func (c *conn) closedByServer() (closed bool) {
	raw, err := c.Conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return false
	}
	raw.Control(func(fd uintptr) {
		n, err := syscall.Read(int(fd), make([]byte, 1))
		closed = n == 0 && err == nil
	})
	return closed
}

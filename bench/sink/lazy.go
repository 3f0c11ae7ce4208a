package sink

import (
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"time"
)

// lazyPause is how long bytes gather in a lazy connection, on average.
const lazyPause = time.Second

// lazyConn is a connection that can stop waking the sink for each message, which would cost as much as the proxy's work.
type lazyConn struct {
	*net.TCPConn
	lazy bool
}

func (c *lazyConn) beLazy() (err error) {
	if c.lazy {
		return nil
	}
	c.lazy = true
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	controlErr := raw.Control(func(fd uintptr) {
		err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, 32<<10)
	})
	return errors.Join(controlErr, err)
}

func (c *lazyConn) Read(p []byte) (int, error) {
	for {
		if c.lazy { // The pause is random, or all connections would be read at once.
			_ = c.SetReadDeadline(time.Now().Add(lazyPause/2 + rand.N(lazyPause)))
		}
		if n, err := c.TCPConn.Read(p); !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
	}
}

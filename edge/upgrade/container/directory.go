package container

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/edge/upgrade"
)

const (
	socketPattern = "handover-*.sock"
	// lockTimeout bounds the wait for the directory's lock. The holder may spend a responseTimeout on each socket of a paused process.
	lockTimeout  = 3 * responseTimeout
	lockInterval = 10 * time.Millisecond
)

// directory has the sockets of the processes that serve.
type directory struct{ file *os.File }

// lockDirectory keeps other processes from probing or adding sockets until unlock is called. So only one of two containers serves if they
// start together, as after a reboot.
func lockDirectory(path string) (directory, error) {
	f, err := os.Open(path)
	if err != nil {
		return directory{}, err
	}
	for began := time.Now(); ; time.Sleep(lockInterval) {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return directory{f}, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || time.Since(began) > lockTimeout {
			f.Close()
			return directory{}, fmt.Errorf("cannot lock %s: %w", path, err)
		}
	}
}

func (d directory) unlock() { d.file.Close() }

// address returns a short path to a socket, since an address has only 107 bytes. It is valid until unlock.
func (d directory) address(name string) string {
	return fmt.Sprintf("/proc/self/fd/%d/%s", d.file.Fd(), name)
}

// sockets returns the addresses of all sockets.
func (d directory) sockets() []string {
	all, _ := filepath.Glob(d.address(socketPattern)) // It fails only for an invalid pattern.
	return all
}

// listen adds a socket that only this user can connect to.
func (d directory) listen() (*socket, error) {
	name := strings.Replace(socketPattern, "*", strings.ToLower(rand.Text()[:12]), 1)
	config := net.ListenConfig{Control: restrictToOwner}
	l, err := config.Listen(context.Background(), "unix", d.address(name))
	if err != nil {
		return nil, fmt.Errorf("cannot create a socket in %s: %w", d.file.Name(), errors.Unwrap(err))
	}
	s := &socket{UnixListener: l.(*net.UnixListener), path: filepath.Join(d.file.Name(), name)}
	s.SetUnlinkOnClose(false) // Its address is no longer valid by then.
	return s, nil
}

// restrictToOwner sets the mode with which Linux will create the file of a socket.
func restrictToOwner(_, _ string, c syscall.RawConn) error {
	var failed error
	err := c.Control(func(fd uintptr) { failed = unix.Fchmod(int(fd), 0o600) })
	return errors.Join(err, failed)
}

// socket is where a serving process listens for its successors.
type socket struct {
	*net.UnixListener
	path string
}

func (s *socket) remove() {
	os.Remove(s.path) // After a failure, the next process that starts removes it.
	s.Close()
}

// dial connects to a socket of a locked directory. It removes one that a killed process has left behind.
func dial(address string) (*upgrade.Channel, error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: address})
	if errors.Is(err, unix.ECONNREFUSED) {
		os.Remove(address)
	}
	if err != nil {
		return nil, err
	}
	return openChannel(conn)
}

// openChannel closes conn, and returns a channel on its socket. The error is [os.ErrPermission] if the other end belongs to another
// user. The mode of the file is not enough for that, because root ignores it.
func openChannel(conn *net.UnixConn) (*upgrade.Channel, error) {
	defer conn.Close()
	f, err := upgrade.Duplicate(conn)
	if err != nil {
		return nil, err
	}
	if !peerIsSameUser(f) {
		f.Close()
		return nil, os.ErrPermission
	}
	return upgrade.NewChannel(f)
}

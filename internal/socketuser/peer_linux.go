package socketuser

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// OfPeer returns the user who has opened the other end of an accepted connection. An error other than [ErrNotLocal] means that the kernel
// cannot tell. The time that it takes does not depend on the number of sockets.
func OfPeer(c *net.TCPConn) (uid int, err error) {
	own, peer := c.LocalAddr().(*net.TCPAddr).AddrPort(), c.RemoteAddr().(*net.TCPAddr).AddrPort()
	socket, err := find(peer, own)
	// The addresses identify the peer only while the connection exists. After a reset, another user's new socket can have them.
	if !isConnected(c) {
		return 0, ErrNotLocal
	}
	if errors.Is(err, unix.ENOENT) { // A kernel without the module tcp_diag finds no socket at all, not even that of c.
		_, err = find(own, peer)
		return 0, cmp.Or(err, ErrNotLocal)
	}
	switch {
	case err != nil:
		return 0, err
	case !socket.isOpenConnection():
		return 0, ErrNotLocal
	case mayBeUnmapped(int(socket.UID), os.DirFS("/proc")):
		return 0, ErrUnmapped
	}
	return int(socket.UID), nil
}

func isConnected(c *net.TCPConn) bool {
	raw, err := c.SyscallConn()
	if err != nil {
		return false
	}
	var peerErr error
	err = raw.Control(func(fd uintptr) { _, peerErr = unix.Getpeername(int(fd)) })
	return err == nil && peerErr == nil
}

// mayBeUnmapped reports whether uid may stand for any user outside the user namespace of this process. The kernel reports all of them as
// the overflow user (user_namespaces(7)), which is normally nobody. That may also be the user of this process.
func mayBeUnmapped(uid int, proc fs.FS) bool {
	overflowUID := "65534" // The default, for a sandbox that hides /proc/sys.
	if text, err := fs.ReadFile(proc, "sys/kernel/overflowuid"); err == nil {
		overflowUID = strings.TrimSpace(string(text))
	}
	if strconv.Itoa(uid) != overflowUID {
		return false
	}
	uidMap, err := fs.ReadFile(proc, "self/uid_map")
	if errors.Is(err, fs.ErrNotExist) { // Either the kernel has no user namespaces, or /proc is not mounted.
		_, err := fs.Stat(proc, "self")
		return err != nil
	}
	mapsAllUsers := slices.Equal(strings.Fields(string(uidMap)), []string{"0", "0", "4294967295"})
	return !mapsAllUsers
}

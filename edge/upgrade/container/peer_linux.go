package container

import (
	"os"

	"golang.org/x/sys/unix"
)

func peerIsSameUser(socket *os.File) bool {
	peer, err := unix.GetsockoptUcred(int(socket.Fd()), unix.SOL_SOCKET, unix.SO_PEERCRED)
	return err == nil && int(peer.Uid) == os.Geteuid()
}

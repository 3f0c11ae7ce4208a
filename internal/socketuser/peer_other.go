//go:build !linux

package socketuser

import (
	"errors"
	"net"
)

// OfPeer always fails on this system.
func OfPeer(*net.TCPConn) (uid int, err error) { return 0, errors.New("only Linux reports that") }

//go:build !linux

package relay

import (
	"net"
	"os"
	"syscall"
	"time"
)

// listen turns probes on or off for accepted connections; the system determines their times.
func (t TCP) listen(fd int) error {
	on := 0
	if t.KeepAlive > 0 {
		on = 1
	}
	return os.NewSyscallError("setsockopt", syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, on))
}

// Adopt does nothing, because only Linux has user timeouts.
func (TCP) Adopt(int) {}

func (o DialOptions) dialer() net.Dialer {
	d := net.Dialer{Deadline: o.Deadline, KeepAlive: -1}
	if o.TCP.KeepAlive > 0 {
		p := o.TCP.spreadProbes()
		d.KeepAliveConfig = net.KeepAliveConfig{
			Enable: true, Idle: time.Duration(p.idle) * time.Second, Interval: time.Duration(p.interval) * time.Second, Count: p.count,
		}
	}
	if o.Source.IsValid() {
		d.LocalAddr = &net.TCPAddr{IP: o.Source.AsSlice()}
	}
	return d
}

// awaitsSynAck reports whether a socket that is not known to be connected still waits for the peer's answer. Only Linux can tell otherwise.
func awaitsSynAck(int) bool { return true }

//go:build !linux

package relay

import (
	"net"
	"os"
	"syscall"
	"time"
)

// setOptions turns TCP keepalive on or off, usually on a listening socket. The system determines the timing of the probes.
func (t TCP) setOptions(fd int) error {
	on := 0
	if t.KeepAlive > 0 {
		on = 1
	}
	return os.NewSyscallError("setsockopt", syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, on))
}

// Adopt does nothing, because only Linux has TCP_USER_TIMEOUT.
func (TCP) Adopt(int) {}

func (o DialOptions) dialer() net.Dialer {
	d := net.Dialer{Deadline: o.Deadline, KeepAlive: -1}
	if o.TCP.KeepAlive > 0 {
		p := o.TCP.jitteredProbes()
		d.KeepAliveConfig = net.KeepAliveConfig{
			Enable: true, Idle: time.Duration(p.idle) * time.Second, Interval: time.Duration(p.interval) * time.Second, Count: p.count,
		}
	}
	if o.Source.IsValid() {
		d.LocalAddr = &net.TCPAddr{IP: o.Source.AsSlice()}
	}
	return d
}

// awaitsSynAck reports whether a connecting socket still waits for SYN-ACK. Only Linux can tell, so here the result is always true.
func awaitsSynAck(int) bool { return true }

package relay

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// everyPort is a value for IP_LOCAL_PORT_RANGE that leaves the host's range as it is: no upper bound, and a lower bound of 1.
// Without that option, connect tries all even ports before the first odd one, which takes more than a millisecond once they are in use.
// With it, Linux 6.8 and later try all ports alike (__inet_hash_connect). It also applies to IPv6.
const everyPort = 1

// prepare sets the options of a new socket with as few system calls as possible, since every connection pays for
// them.
func (o *DialOptions) prepare(fd int) {
	rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	rawSetInt(fd, unix.IPPROTO_IP, unix.IP_LOCAL_PORT_RANGE, everyPort) // doctor warns of kernels that ignore it
	if o.TCP.KeepAlive > 0 {
		idle, interval, count := o.TCP.probes()
		rawSetInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
		rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, seconds(idle))
		rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, seconds(interval))
		if o.TCP.UserTimeout == 0 { // otherwise the kernel ignores it
			rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, count)
		}
	}
	if o.TCP.UserTimeout > 0 {
		rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds(o.TCP.UserTimeout))
	}
	if o.Source.IsValid() {
		// Let connect choose the port, as it knows the endpoint. Otherwise all endpoints would share the ports of the
		// address.
		rawSetInt(fd, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
	}
}

// listen sets the options of a listening socket. Accepted connections inherit them without system calls of their own.
func (t TCP) listen(fd int) error {
	set := func(level, option, value int) error {
		return os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, level, option, value))
	}
	errs := []error{set(unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds(t.UserTimeout))}
	if t.KeepAlive == 0 {
		return errors.Join(append(errs, set(unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0))...)
	}
	idle, interval, count := t.probes()
	return errors.Join(append(errs,
		set(unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, seconds(idle)),
		set(unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, seconds(interval)),
		set(unix.IPPROTO_TCP, unix.TCP_KEEPCNT, count),
		set(unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1))...)
}

// dialer returns the dialer for connections that are not dialled in a loop.
func (o DialOptions) dialer() net.Dialer {
	d := net.Dialer{Deadline: o.Deadline, KeepAlive: -1, Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { o.prepare(int(fd)) })
	}}
	if o.Source.IsValid() {
		d.LocalAddr = &net.TCPAddr{IP: o.Source.AsSlice()}
	}
	return d
}

func seconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

func milliseconds(d time.Duration) int { return int((d + time.Millisecond - 1) / time.Millisecond) }

// awaitsSynAck reports whether the kernel still waits for the peer's answer. If this process had no CPU time for a while, the answer may
// have come unnoticed.
func awaitsSynAck(fd int) bool {
	const synSent = 2 // TCP_SYN_SENT, see tcp_states.h
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	return err == nil && info.State == synSent
}

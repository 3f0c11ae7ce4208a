package relay

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// "Probes" are TCP keepalive probes, and the "user timeout" is TCP_USER_TIMEOUT.

// By default, connect tries all even source ports before the first odd one, which takes more than a millisecond once they are in use. If
// IP_LOCAL_PORT_RANGE is set, Linux 6.8 and later try all ports alike (__inet_hash_connect), also for IPv6. everyPort is a value for that
// option that leaves the host's range as it is: no upper bound (the high 16 bits), and a lower bound of 1.
const everyPort = 1

// prepare sets the options of a new socket with as few system calls as possible, since every connection pays for
// them.
func (o *DialOptions) prepare(fd int) {
	rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	rawSetInt(fd, unix.IPPROTO_IP, unix.IP_LOCAL_PORT_RANGE, everyPort) // mqedge doctor warns of kernels that ignore it
	o.TCP.enableKeepAlive(fd)
	if o.TCP.UserTimeout > 0 {
		rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds(o.TCP.UserTimeout))
	}
	if o.Source.IsValid() {
		// Let connect choose the source port instead of bind. connect knows the endpoint, so it can reuse a port for different endpoints.
		rawSetInt(fd, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
	}
}

func (t TCP) enableKeepAlive(fd int) {
	if t.KeepAlive > 0 {
		t.setSchedule(fd, t.jitteredProbes())
	}
}

func (t TCP) setSchedule(fd int, p probeSchedule) {
	rawSetInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
	rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, p.interval)
	if t.UserTimeout == 0 { // With a user timeout, the kernel ignores TCP_KEEPCNT.
		rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, p.count)
	}
	rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, p.idle) // This comes last, because it may make the timer fire at once.
}

// updateKeepAlive is like enableKeepAlive, but does nothing if the socket's idle time matches t already. Setting the options again
// would send an extra probe.
func (t TCP) updateKeepAlive(fd int) {
	if t.KeepAlive == 0 {
		return
	}
	idle, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)
	longest := seconds(t.KeepAlive)
	if inJitterRange := longest/2 <= idle && idle <= longest; err != nil || inJitterRange {
		return
	}
	// The kernel still counts the unanswered probes of the old schedule. Add them to TCP_KEEPCNT, or the connection could time out too early.
	p := t.jitteredProbes()
	p.count = min(p.count+acksOf(fd).Unanswered, maxProbes)
	t.setSchedule(fd, p)
}

// Adopt removes two leftovers from a socket that was inherited in an upgrade: a user timeout that other settings have set,
// possibly many upgrades ago, and the short keepalive that [ProbeEndpoints] sets for a suspect endpoint. If t has a user timeout itself,
// the socket keeps its options.
func (t TCP) Adopt(fd int) {
	if t.UserTimeout > 0 {
		return
	}
	if inherited, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT); err != nil || inherited == 0 {
		t.updateKeepAlive(fd) // replaces a short keepalive
		return
	}
	t.enableKeepAlive(fd) // sets TCP_KEEPCNT, which was not needed with the user timeout
	rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 0)
}

// setOptions sets all options of t, usually on a listening socket. Accepted connections inherit them without system calls of their own.
func (t TCP) setOptions(fd int) error {
	set := func(level, option, value int) error {
		return os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, level, option, value))
	}
	errs := []error{set(unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds(t.UserTimeout))}
	if t.KeepAlive == 0 {
		return errors.Join(append(errs, set(unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0))...)
	}
	p := t.fixedProbes()
	return errors.Join(append(errs,
		set(unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, p.idle),
		set(unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, p.interval),
		set(unix.IPPROTO_TCP, unix.TCP_KEEPCNT, p.count),
		set(unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1))...)
}

// dialer returns the dialer for connections that are not dialled in a loop.
func (o DialOptions) dialer() net.Dialer {
	const leftToPrepare = -1
	d := net.Dialer{Deadline: o.Deadline, KeepAlive: leftToPrepare, Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { o.prepare(int(fd)) })
	}}
	if o.Source.IsValid() {
		d.LocalAddr = &net.TCPAddr{IP: o.Source.AsSlice()}
	}
	return d
}

func milliseconds(d time.Duration) int { return int((d + time.Millisecond - 1) / time.Millisecond) }

// awaitsSynAck reports whether a connecting socket still waits for the peer's SYN-ACK. If this process had no CPU time for a while, the
// SYN-ACK may have arrived unnoticed.
func awaitsSynAck(fd int) bool {
	const synSent = 2 // TCP_SYN_SENT, see tcp_states.h
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	return err == nil && info.State == synSent
}

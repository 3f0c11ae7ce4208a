package relay

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// tcpOptions are what the kernel says of a socket.
type tcpOptions struct{ noDelay, keepAlive, idle, interval, count, userTimeout int }

func optionsOf(t *testing.T, c *Conn) (o tcpOptions) {
	t.Helper()
	ask := func(fd uintptr) {
		for _, q := range []struct {
			into          *int
			level, option int
		}{
			{&o.noDelay, unix.IPPROTO_TCP, unix.TCP_NODELAY},
			{&o.keepAlive, unix.SOL_SOCKET, unix.SO_KEEPALIVE},
			{&o.idle, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE},
			{&o.interval, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL},
			{&o.count, unix.IPPROTO_TCP, unix.TCP_KEEPCNT},
			{&o.userTimeout, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT},
		} {
			v, err := unix.GetsockoptInt(int(fd), q.level, q.option)
			if err != nil {
				t.Error(err)
			}
			*q.into = v
		}
	}
	if c.tcp == nil {
		ask(uintptr(c.socket.fd))
	} else if err := c.raw.Control(ask); err != nil {
		t.Error(err)
	}
	if o.keepAlive == 0 {
		o.idle, o.interval, o.count = 0, 0, 0 // whatever they are
	}
	return o
}

func TestAcceptedConnectionsHaveTheOptionsOfTheListeningSocket(t *testing.T) {
	t.Parallel()
	for _, loops := range []int{0, 1} {
		r := newRelay(t, loops)
		stopped := running(t, r)
		lc := net.ListenConfig{KeepAlive: -1}
		lc.SetMultipathTCP(false)
		ln, err := lc.Listen(t.Context(), "tcp", "127.0.0.1:0")
		must.Succeed(t, err)
		addr := ln.Addr().String()
		a, err := r.Acceptor(ln.(*net.TCPListener))
		must.Succeed(t, err)
		// The options are kept by the client's address, because another test may still dial a port that it has released.
		var accepted sync.Map
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			a.Run(func() {
				for {
					c, err := a.Accept()
					if err != nil {
						return
					}
					r.Go(c, func() {
						defer c.Close()
						accepted.Store(c.RemoteAddr().String(), optionsOf(t, c))
					})
				}
			})
		}()
		for _, c := range []struct {
			tcp  TCP
			want tcpOptions
		}{
			{TCP{UserTimeout: 1500 * time.Millisecond}, tcpOptions{1, 0, 0, 0, 0, 1500}},
			{TCP{KeepAlive: time.Minute}, tcpOptions{1, 1, 60, 20, 3, 0}},
			{TCP{KeepAlive: time.Minute, ProbeFor: 15 * time.Minute}, tcpOptions{1, 1, 60, 60, 15, 0}},
			{TCP{KeepAlive: 30 * time.Second, UserTimeout: time.Minute}, tcpOptions{1, 1, 30, 10, 3, 60_000}},
			{TCP{KeepAlive: 1100 * time.Millisecond, UserTimeout: 1200 * time.Millisecond}, tcpOptions{1, 1, 2, 1, 3, 1200}},
			{TCP{KeepAlive: 9 * time.Hour, UserTimeout: 24 * time.Hour}, tcpOptions{1, 1, 32400, 18000, 3, 86_400_000}},
			{TCP{}, tcpOptions{noDelay: 1}},
		} {
			must.Succeed(t, a.Configure(c.tcp))
			from := dialled(t, addr).LocalAddr().String()
			var got tcpOptions
			testwait.Until(t, "the connection is accepted", func() (found bool) {
				options, _ := accepted.Load(from)
				got, found = options.(tcpOptions)
				return found
			})
			got.noDelay = 1 // of the listening socket is none of Configure's business
			if got != c.want {
				t.Errorf("%d loops, %+v: accepted with %+v, want %+v", loops, c.tcp, got, c.want)
			}
		}
		a.Close()
		<-ended
		must.Succeed(t, a.Configure(TCP{KeepAlive: time.Minute}))
		stopped()
	}
}

// dialledWith runs f on the connection that a coroutine dialled, or on the error.
func dialledWith(t *testing.T, loops int, addr string, o DialOptions, f func(*Conn, error)) {
	t.Helper()
	r := newRelay(t, loops)
	stopped := running(t, r)
	done := make(chan struct{})
	front, stop := serveInCoroutines(t, r, func(c *Conn) {
		defer close(done)
		defer c.Close()
		u, err := c.Dial(netip.MustParseAddrPort(addr), o)
		f(u, err)
		if err == nil {
			u.Close()
		}
	})
	dialled(t, front)
	<-done
	stop()
	stopped()
}

func TestDialledConnectionsHaveTheirOptionsAndSource(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	defer ln.Close()
	for _, c := range []struct {
		options DialOptions
		want    tcpOptions
	}{
		// A second cannot be spread.
		{DialOptions{TCP: TCP{KeepAlive: time.Second, UserTimeout: 31 * time.Second}}, tcpOptions{1, 1, 1, 10, 0, 31_000}},
		{DialOptions{TCP: TCP{KeepAlive: time.Second, ProbeFor: time.Minute}, Source: netip.MustParseAddr("127.0.0.11")}, tcpOptions{1, 1, 1, 1, 60, 0}},
		{DialOptions{TCP: TCP{UserTimeout: time.Minute}, Source: netip.MustParseAddr("127.0.0.12")}, tcpOptions{1, 0, 0, 0, 0, 60_000}},
		{DialOptions{}, tcpOptions{noDelay: 1}},
	} {
		for _, loops := range []int{0, 1} {
			dialledWith(t, loops, ln.Addr().String(), c.options, func(u *Conn, err error) {
				if err != nil {
					t.Errorf("%d loops: %v", loops, err)
					return
				}
				got := optionsOf(t, u)
				if c.want.userTimeout > 0 {
					got.count = 0 // the kernel's own, which does not count
				}
				if got != c.want {
					t.Errorf("%d loops, %+v: %+v, want %+v", loops, c.options.TCP, got, c.want)
				}
				if from := c.options.Source; from.IsValid() && u.Local().Addr() != from {
					t.Errorf("%d loops: from %v, want %v", loops, u.Local(), from)
				}
			})
		}
	}
}

func TestTheSourcePortIsChosenWithTheEndpointInMind(t *testing.T) {
	t.Parallel()
	first, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	defer first.Close()
	from := netip.MustParseAddr("127.0.0.13")
	for _, loops := range []int{0, 1} {
		dialledWith(t, loops, first.Addr().String(), DialOptions{Source: from}, func(u *Conn, err error) {
			if err != nil {
				t.Errorf("%d loops: %v", loops, err)
				return
			}
			v, err := socketOption(u, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT)
			if err != nil || v != 1 {
				t.Errorf("%d loops: IP_BIND_ADDRESS_NO_PORT is %d, %v", loops, v, err)
			}
		})
	}
}

func TestDialledSocketsMayUseEveryPortOfTheHost(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ listen, source string }{
		{"127.0.0.1:0", ""}, {"127.0.0.1:0", "127.0.0.14"}, {"[::1]:0", ""}, {"[::1]:0", "::1"},
	} {
		ln, err := net.Listen("tcp", c.listen)
		if errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.EAFNOSUPPORT) {
			continue // this host has no IPv6
		}
		must.Succeed(t, err)
		t.Cleanup(func() { ln.Close() })
		source, _ := netip.ParseAddr(c.source) // zero for ""
		for _, loops := range []int{0, 1} {
			dialledWith(t, loops, ln.Addr().String(), DialOptions{Source: source}, func(u *Conn, err error) {
				if err != nil {
					t.Errorf("%+v, %d loops: %v", c, loops, err)
					return
				}
				v, err := socketOption(u, unix.IPPROTO_IP, unix.IP_LOCAL_PORT_RANGE)
				if v != everyPort && err != unix.ENOPROTOOPT { // Linux has the option from 6.3 on
					t.Errorf("%+v, %d loops: IP_LOCAL_PORT_RANGE is %d, %v", c, loops, v, err)
				}
			})
		}
	}
}

func socketOption(c *Conn, level, option int) (v int, err error) {
	if c.tcp == nil {
		return unix.GetsockoptInt(c.socket.fd, level, option)
	}
	c.raw.Control(func(fd uintptr) { v, err = unix.GetsockoptInt(int(fd), level, option) })
	return v, err
}

func TestADialFromAnAddressThatTheHostDoesNotHaveFails(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"192.0.2.1", "2001:db8::1"} { // for documentation only
		from := netip.MustParseAddr(source)
		to := "127.0.0.1:1"
		if from.Is6() {
			to = "[::1]:1"
		}
		for _, loops := range []int{0, 1} {
			dialledWith(t, loops, to, DialOptions{Source: from}, func(_ *Conn, err error) {
				if !errors.Is(err, unix.EADDRNOTAVAIL) {
					t.Errorf("from %s, %d loops: %v", source, loops, err)
				}
			})
		}
	}
}

func TestARefusedDialReturnsTheError(t *testing.T) {
	t.Parallel()
	addr := testport.Reserve(t)
	for _, loops := range []int{0, 1} {
		dialledWith(t, loops, addr, DialOptions{}, func(_ *Conn, err error) {
			if !errors.Is(err, unix.ECONNREFUSED) {
				t.Errorf("%d loops: %v", loops, err)
			}
		})
	}
}

func TestAnInheritedUserTimeoutIsDroppedOnlyIfNoneIsConfigured(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		tcp                  TCP
		userTimeout, atLeast int // milliseconds; probes
	}{
		{TCP{KeepAlive: 30 * time.Second, ProbeFor: 15 * time.Minute}, 0, 30},
		{TCP{KeepAlive: 30 * time.Second, UserTimeout: time.Hour}, 60_000, 0},
	} {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		must.Succeed(t, err)
		defer unix.Close(fd)
		before := DialOptions{TCP: TCP{KeepAlive: 30 * time.Second, UserTimeout: time.Minute}}
		before.prepare(fd)
		c.tcp.Adopt(fd)
		if got := optionsOf(t, &Conn{socket: socket{fd: fd}}); got.userTimeout != c.userTimeout || got.count < c.atLeast {
			t.Errorf("%+v: %+v", c.tcp, got)
		}
	}
}

func TestAFasterScheduleOfProbesIsAsPatientAndEndsWithAHandover(t *testing.T) {
	t.Parallel()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	must.Succeed(t, err)
	defer unix.Close(fd)
	c := &Conn{socket: socket{fd: fd}}
	before := optionsOf(t, c)
	TCP{ProbeFor: 15 * time.Minute}.updateKeepAlive(fd)
	if got := optionsOf(t, c); got != before {
		t.Errorf("without a keepalive: %+v", got)
	}
	TCP{KeepAlive: 14 * time.Second, ProbeFor: 15 * time.Minute}.updateKeepAlive(fd)
	if got := optionsOf(t, c); got.idle > 14 || got.interval > 14 || got.interval*got.count < 900 {
		t.Errorf("the faster schedule: %+v", got)
	}
	TCP{KeepAlive: 30 * time.Second, ProbeFor: 15 * time.Minute}.Adopt(fd)
	if got := optionsOf(t, c); got.idle < 15 || got.interval < 15 {
		t.Errorf("after the handover: %+v", got)
	}
}

package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/freebind"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Socket is a listening socket. It survives reloads: the new configuration assigns it to a [Listener] again, so no connection is refused
// during a reload.
type Socket struct {
	addr     net.Addr
	acceptor *relay.Acceptor
	owner    atomic.Pointer[Listener]
	log      *slog.Logger
	closing  sync.Once
}

// Bind listens on addr, host:port, with the options of tcp. The kernel queues connections from now on, up to net.core.somaxconn, and
// [Socket.Serve] accepts them. Every listener that the socket is assigned to must use the relay r.
func Bind(addr string, r *relay.Relay, tcp relay.TCP, log *slog.Logger) (*Socket, error) {
	ln, err := Listen(addr)
	if err != nil {
		return nil, err
	}
	return Adopt(ln, r, tcp, log)
}

// Adopt is like Bind, for a socket that listens already, inherited from the previous process or from systemd. It
// takes ownership of ln.
func Adopt(ln *net.TCPListener, r *relay.Relay, tcp relay.TCP, log *slog.Logger) (*Socket, error) {
	bound := ln.Addr()
	addr := bound.String()
	raw, err := ln.SyscallConn()
	if err == nil {
		err = noDelay("", "", raw)
	}
	if err != nil {
		ln.Close()
		return nil, fmt.Errorf("cannot listen on %s: %w", addr, err)
	}
	a, err := r.Acceptor(ln)
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s: %w", addr, err)
	}
	if err := a.Configure(tcp); err != nil {
		a.Close()
		return nil, fmt.Errorf("cannot listen on %s: %w", addr, err)
	}
	return &Socket{addr: bound, acceptor: a, log: log}, nil
}

// Listen listens on addr, host:port, without TCP keep-alive probes. Its errors tell operators what to do.
func Listen(addr string) (*net.TCPListener, error) { return listen(addr, noDelay) }

// ListenFreebind is like [Listen], but also works if the host does not have the address yet (IP_FREEBIND).
func ListenFreebind(addr string) (*net.TCPListener, error) {
	return listen(addr, func(network, address string, c syscall.RawConn) (err error) {
		if cerr := c.Control(func(fd uintptr) { err = freebind.Set(int(fd)) }); cerr != nil {
			return cerr
		}
		return cmp.Or(err, noDelay(network, address, c))
	})
}

func listen(addr string, control func(network, address string, c syscall.RawConn) error) (*net.TCPListener, error) {
	lc := net.ListenConfig{KeepAlive: -1, Control: control}
	lc.SetMultipathTCP(false) // an MPTCP socket costs more per byte, and clients that speak it are rare
	network := "tcp"
	if ap, err := netip.ParseAddrPort(addr); err == nil && ap.Addr().Is4() {
		network = "tcp4" // with "tcp", 0.0.0.0 would take IPv6 too
	}
	ln, err := lc.Listen(context.Background(), network, addr)
	if err != nil {
		return nil, bindError(addr, err)
	}
	return ln.(*net.TCPListener), nil
}

// noDelay sets TCP_NODELAY, as Go does. Accepted connections inherit it.
func noDelay(_, _ string, c syscall.RawConn) (err error) {
	if cerr := c.Control(func(fd uintptr) {
		err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_NODELAY, 1)
	}); cerr != nil {
		return cerr
	}
	return err
}

// bindError adds to err what the operator can do.
func bindError(addr string, err error) error {
	remedy := ""
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		remedy = "another process uses this port, or mqedge itself uses it with another address: see `ss -ltnp`"
	case errors.Is(err, syscall.EACCES):
		remedy = "ports below 1024 need CAP_NET_BIND_SERVICE, or a lower net.ipv4.ip_unprivileged_port_start; " +
			"with Docker's --network host, lower it on the host, because --cap-add works only with --user 0"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		remedy = "this host has no such address: see `ip address`"
	}
	var cause error = err
	if op, ok := errors.AsType[*net.OpError](err); ok {
		cause = op.Err
	}
	if remedy == "" {
		return fmt.Errorf("cannot listen on %s: %w", addr, cause)
	}
	return fmt.Errorf("cannot listen on %s: %w (%s)", addr, cause, remedy)
}

// Addr returns the bound address, with the port that was chosen for port 0.
func (s *Socket) Addr() net.Addr { return s.addr }

// File returns a duplicate of the socket, for another process. The caller closes it.
func (s *Socket) File() (*os.File, error) { return s.acceptor.File() }

// Assign makes l the listener that gets the connections from now on, and applies its [Settings].TCP to them. Call it again when those
// options change.
func (s *Socket) Assign(l *Listener) {
	s.owner.Store(l)
	if err := s.acceptor.Configure(l.settings.Load().TCP); err != nil {
		s.log.Error("the tcp settings of the listener could not be applied", "address", s.Addr(), "error", err)
	}
}

// Expect declares who connects to the socket, such as EMQX's hooks or health checks. See [relay.Acceptor.Expect].
func (s *Socket) Expect(c budget.Clients) { s.acceptor.Expect(c) }

// Pause stops accepting until [Socket.Resume]. Connections wait in the kernel's queue, from which the next process can accept them if it
// shares the socket. A connection that is just being accepted may still be served.
func (s *Socket) Pause() { s.acceptor.Suspend() }

// Resume ends Pause.
func (s *Socket) Resume() { s.acceptor.Continue() }

// Close stops accepting. Connections in the kernel's queue are reset, at the latest when Serve returns.
func (s *Socket) Close() { s.closing.Do(s.acceptor.Close) }

// Finish is like Close, but first accepts the connections in the kernel's queue. Use Close instead if another process shares the socket,
// because that process will accept them.
func (s *Socket) Finish() { s.closing.Do(s.acceptor.Finish) }

// Serve accepts connections until [Socket.Close] or [Socket.Finish]. A listener must be assigned before, and the
// relay must be running.
func (s *Socket) Serve() { s.acceptor.Run(s.accept) }

// accept is the accept loop. After an error such as EMFILE, it retries with exponential backoff.
func (s *Socket) accept() {
	const minBackoff, maxBackoff, logEvery = 5 * time.Millisecond, 250 * time.Millisecond, 10 * time.Second
	backoff := minBackoff
	var logged time.Time
	for {
		conn, err := s.acceptor.Accept()
		if err == nil {
			backoff = minBackoff
			l := s.owner.Load()
			l.accepted.Add(1)
			l.serving.Add(1)
			if l.settings.Load().TLS != nil {
				conn.ExpectHandshake()
			}
			l.relay.Go(conn, newArrival(l, conn).setUp)
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if errors.Is(err, syscall.ECONNABORTED) {
			continue // the client gave up in the queue
		}
		s.owner.Load().acceptErrors.Add(1)
		if time.Since(logged) >= logEvery {
			logged = time.Now()
			remedy := ""
			if dial.IsExhausted(err) {
				remedy = "raise the limit of open files (LimitNOFILE, ulimit -n): each connection needs two"
			}
			s.log.Error("cannot accept connections; they wait in the kernel's queue", "address", s.Addr(), "error", err, "remedy", remedy)
		}
		s.acceptor.Pause(backoff)
		backoff = min(2*backoff, maxBackoff)
	}
}

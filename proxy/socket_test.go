package proxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/proxy/relay"
)

func TestOneListenerServesTwoSockets(t *testing.T) {
	t.Parallel()
	testneed.IPv6(t)
	e := newEndpoint(t, echo)
	r := newRig(t, settings(TCP), e.addr)
	second, err := Bind("[::1]:0", carrier, relay.TCP{}, quiet)
	must.Succeed(t, err)
	second.Assign(r.Listener)
	served := make(chan struct{})
	go func() { defer close(served); second.Serve() }()
	for _, addr := range []string{r.addr, second.Addr().String()} {
		c, err := net.Dial("tcp", addr)
		must.Succeed(t, err)
		send(t, c, []byte("hello"))
		receiveText(t, c, "hello")
		c.Close()
	}
	second.Close()
	<-served
	if n := r.Stats().Accepted; n != 2 {
		t.Errorf("%d were accepted", n)
	}
}

func TestASocketGetsAnotherListenerWithoutLosingAConnection(t *testing.T) {
	t.Parallel()
	const rounds, concurrentClients = 40, 8
	e := newEndpoint(t, echo)
	a := newRig(t, settings(TCP), e.addr)
	b := newRig(t, settings(TCP), e.addr)
	connectAndEcho := func() {
		c, err := net.Dial("tcp", a.addr)
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		fmt.Fprint(c, "hello")
		if _, err := io.ReadFull(c, make([]byte, len("hello"))); err != nil {
			t.Error(err)
		}
	}

	current, next := a, b
	for round := range rounds {
		// These clients race with Assign, so either listener may get them.
		var clients sync.WaitGroup
		for range concurrentClients {
			clients.Go(connectAndEcho)
		}
		connectAndEcho() // This gives the other clients time to start before Assign.
		a.socket.Assign(next.Listener)
		clients.Wait()

		before := next.Stats().Accepted
		connectAndEcho()
		if got := next.Stats().Accepted - before; got != 1 {
			t.Fatalf("round %d: the new listener accepted %d connections, want 1", round, got)
		}
		current, next = next, current
	}
	const want = rounds * (concurrentClients + 2)
	if got := a.Stats().Accepted + b.Stats().Accepted; got != want {
		t.Errorf("%d connections were accepted, want %d", got, want)
	}
}

// The test does not run in parallel, because a child process that another test starts holds all sockets until its exec.
func TestAClosedSocketAcceptsNothingAndItsPortIsFree(t *testing.T) {
	s, err := Bind(testport.Reserve(t), carrier, relay.TCP{}, quiet)
	must.Succeed(t, err)
	served := make(chan struct{})
	go func() { defer close(served); s.Serve() }()
	s.Close()
	<-served
	addr := s.Addr().String()
	if c, err := net.Dial("tcp", addr); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a connection came about: %v, %v", c, err)
	}
	again, err := Bind(addr, carrier, relay.TCP{}, quiet)
	must.Succeed(t, err)
	again.Close()
}

func TestConnectionsOfAClosedSocketLiveOn(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, echo)
	r := newRig(t, settings(TCP), e.addr)
	second, err := Bind("127.0.0.1:0", carrier, relay.TCP{}, quiet)
	must.Succeed(t, err)
	second.Assign(r.Listener)
	served := make(chan struct{})
	go func() { defer close(served); second.Serve() }()
	c, err := net.Dial("tcp", second.Addr().String())
	must.Succeed(t, err)
	defer c.Close()
	send(t, c, []byte("before"))
	receiveText(t, c, "before")
	second.Close()
	<-served
	send(t, c, []byte("after"))
	receiveText(t, c, "after")
}

func TestABindErrorNamesTheAddressAndTheRemedy(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	defer taken.Close()
	privileged := &net.OpError{Op: "listen", Net: "tcp", Err: os.NewSyscallError("bind", syscall.EACCES)}
	for _, c := range []struct {
		addr  string
		err   error
		is    error
		wants []string
	}{
		{taken.Addr().String(), nil, syscall.EADDRINUSE, []string{"address already in use", "ss -ltnp"}},
		{"192.0.2.1:0", nil, syscall.EADDRNOTAVAIL, []string{syscall.EADDRNOTAVAIL.Error(), "no such address", "ip address"}},
		{"0.0.0.0:883", privileged, syscall.EACCES, []string{"permission denied", "CAP_NET_BIND_SERVICE"}},
		{"127.0.0.1:70000", nil, nil, []string{"invalid port"}},
	} {
		err := c.err
		if err == nil {
			var s *Socket
			if s, err = Bind(c.addr, carrier, relay.TCP{}, quiet); err == nil {
				s.Close()
				t.Errorf("%s was bound", c.addr)
				continue
			}
		} else {
			err = bindError(c.addr, err)
		}
		if c.is != nil && !errors.Is(err, c.is) {
			t.Errorf("%v is not %v", err, c.is)
		}
		for _, want := range append(c.wants, "cannot listen on "+c.addr) {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%q does not say %q", err, want)
			}
		}
	}
}

func TestASocketThatWasHandedOverServesAfterItsFirstOwnerHasClosed(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, echo)
	r := newRig(t, settings(TCP), e.addr)
	first, err := Bind("127.0.0.1:0", carrier, relay.TCP{}, quiet)
	must.Succeed(t, err)
	file, err := first.File()
	must.Succeed(t, err)
	early, err := net.Dial("tcp", first.Addr().String()) // waits in the queue that both share
	must.Succeed(t, err)
	defer early.Close()
	first.Close()
	if _, err := first.File(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("File after Close: %v", err)
	}
	ln, err := net.FileListener(file)
	must.Succeed(t, err)
	file.Close()
	second, err := Adopt(ln.(*net.TCPListener), carrier, relay.TCP{}, quiet)
	must.Succeed(t, err)
	if second.Addr().String() != first.Addr().String() {
		t.Errorf("it listens on %v, not on %v", second.Addr(), first.Addr())
	}
	second.Assign(r.Listener)
	served := make(chan struct{})
	go func() { defer close(served); second.Serve() }()
	send(t, early, []byte("hello"))
	receiveText(t, early, "hello")
	second.Close()
	<-served
}

func TestClientsOfAPausedSocketWaitInItsQueue(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, echo)
	r := newRig(t, settings(TCP), e.addr)
	before := r.dial(t)
	send(t, before, []byte("hello"))
	receiveText(t, before, "hello")
	r.socket.Pause()
	var clients []net.Conn
	for range 5 {
		clients = append(clients, r.dial(t))
	}
	send(t, before, []byte("hello"))
	receiveText(t, before, "hello")
	if n := r.Stats().Accepted; n > 2 {
		t.Errorf("%d were accepted, want those before the pause and at most one more", n)
	}
	r.socket.Resume()
	for _, c := range clients {
		send(t, c, []byte("hello"))
		receiveText(t, c, "hello")
	}
}

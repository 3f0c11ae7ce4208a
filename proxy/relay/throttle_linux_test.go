package relay

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/budget"
)

// leave makes the budget of r measure free bytes of memory, and waits until the first loop knows.
func leave(t *testing.T, r *Relay, free int64) {
	t.Helper()
	r.budget.Update(func() budget.Measurement {
		return budget.Measurement{Free: budget.Amount{Memory: free, Files: 1000}, Limit: budget.Amount{Files: 1000}}
	})
	inFirstLoop(r, r.loops[0].backlogMemory.Settle)
}

func inFirstLoop(r *Relay, f func()) {
	done := make(chan struct{})
	r.loops[0].post(message{group: new(loopGroup), task: func() { f(); close(done) }})
	<-done
}

// untilInLoop waits for a condition that is checked in the first loop.
func untilInLoop(t *testing.T, r *Relay, what string, holds func() bool) {
	t.Helper()
	testwait.Until(t, what, func() (ok bool) {
		inFirstLoop(r, func() { ok = holds() })
		return ok
	})
}

// testPair is a pair with its outer ends.
type testPair struct {
	pair *loopPair
	ends [2]net.Conn
}

// carryPair adds a pair whose sockets have small send buffers.
func carryPair(t *testing.T, r *Relay, v variant) testPair {
	t.Helper()
	var c testPair
	var inner [2]net.Conn
	for i := range inner {
		outer, near := tcpPair(t)
		must.Succeed(t, near.SetWriteBuffer(32<<10))
		must.Succeed(t, outer.SetDeadline(time.Now().Add(patience)))
		conn, err := NewConn(near, nil)
		must.Succeed(t, err)
		c.ends[i], inner[i] = outer, conn
	}
	if v.tls != 0 {
		peer, shaken := v.peer(t, c.ends[client], nil), make(chan error, 1)
		go func() { shaken <- peer.Handshake() }()
		c.ends[client], inner[client] = peer, v.handshake(t, r, inner[client].(*Conn))
		must.Succeed(t, <-shaken)
	}
	pair, err := r.Add(inner[client], inner[upstream], Options{}, func(Result) {})
	must.Succeed(t, err)
	c.pair = pair.(*loopPair)
	t.Cleanup(func() {
		pair.Close("test_over")
		c.ends[client].Close()
		c.ends[upstream].Close()
	})
	return c
}

func runningLoop(t *testing.T) *Relay {
	r := newRelay(t, 1)
	stop := running(t, r)
	t.Cleanup(func() {
		stop()
		if held := r.budget.Stats()[budget.Backlog].Held; held != (budget.Amount{}) {
			t.Errorf("%+v are still charged", held)
		}
	})
	return r
}

func TestBacklogsStayWithinTheBudgetAndLoseNothing(t *testing.T) {
	t.Parallel()
	const pairs, share = 24, 128 << 10
	sent := stream(0, 0, 1<<20)
	for _, v := range []variant{{name: "plain"}, {name: "TLS", tls: tls.VersionTLS13}, {name: "crypto/tls", tls: tls.VersionTLS12, std: true}} {
		v.loops = 1
		for from, direction := range []string{" uploads", " downloads"} {
			t.Run(v.name+direction, func(t *testing.T) {
				t.Parallel()
				r := runningLoop(t)
				leave(t, r, 5*share)
				var writing sync.WaitGroup
				defer writing.Wait()
				var slow []testPair
				for range pairs {
					c := carryPair(t, r, v)
					slow = append(slow, c)
					writing.Go(func() { c.ends[from].Write(sent) })
				}
				kept := 0
				untilInLoop(t, r, "all receivers are full", func() bool {
					kept = 0
					for _, c := range slow {
						dst := &c.pair.sides[1-from]
						if !c.pair.sides[from].readable || writable(int(dst.fd)) {
							return false
						}
						if dst.backlog != nil {
							kept += len(dst.backlog.pending)
						}
					}
					return true
				})
				if kept > share+maxRead || r.budget.Stats()[budget.Backlog].Refused == 0 {
					t.Errorf("%d bytes are kept; %+v", kept, r.budget.Stats()[budget.Backlog])
				}

				quick := carryPair(t, r, v) // it is not held up by the others
				writing.Go(func() { quick.ends[from].Write(sent) })
				got := make([]byte, len(sent))
				for i, c := range append([]testPair{quick}, slow...) {
					if _, err := io.ReadFull(c.ends[1-from], got); err != nil || !bytes.Equal(got, sent) {
						t.Fatalf("pair %d did not get what was sent: %v", i, err)
					}
				}
			})
		}
	}
}

func TestThrottlingLimitsUnsentBytesInTheKernelUntilMemoryIsFree(t *testing.T) {
	t.Parallel()
	r := runningLoop(t)
	c := carryPair(t, r, variant{})
	for _, step := range []struct {
		free int64
		want int
	}{{0, throttledUnsent}, {1 << 30, 0}} {
		leave(t, r, step.free)
		_, err := c.ends[upstream].Write([]byte("x"))
		must.Succeed(t, err)
		_, err = c.ends[client].Read(make([]byte, 1))
		must.Succeed(t, err)
		inFirstLoop(r, func() {
			if got, err := unix.GetsockoptInt(int(c.pair.sides[client].fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT); got != step.want {
				t.Errorf("with %d bytes free the limit is %d: %v", step.free, got, err)
			}
		})
	}
}

// heldBack is a connection that can keep what is written to it.
type heldBack struct {
	net.Conn
	kept *bytes.Buffer
}

func (h *heldBack) Write(b []byte) (int, error) {
	if h.kept != nil {
		return h.kept.Write(b)
	}
	return h.Conn.Write(b)
}

func TestAnIncompleteTLSRecordIsChargedOrStaysInTheKernel(t *testing.T) {
	t.Parallel()
	for _, free := range []int64{0, 1 << 30} {
		r, v := runningLoop(t), variant{tls: tls.VersionTLS13, loops: 1}
		outer, near := tcpPair(t)
		server, far := tcpPair(t)
		defer outer.Close()
		defer server.Close()
		wire := &heldBack{Conn: outer}
		peer := tls.Client(wire, &tls.Config{InsecureSkipVerify: true, DynamicRecordSizingDisabled: true})
		shaken := make(chan error, 1)
		go func() { shaken <- peer.Handshake() }()
		c, err := NewConn(near, nil)
		must.Succeed(t, err)
		u, err := NewConn(far, nil)
		must.Succeed(t, err)
		secure := v.handshake(t, r, c)
		must.Succeed(t, <-shaken)
		pair, err := r.Add(secure, u, Options{}, func(Result) {})
		must.Succeed(t, err)
		leave(t, r, free)

		sent := stream(0, 0, 16<<10)
		wire.kept = new(bytes.Buffer)
		peer.Write([]byte("x"))
		peer.Write(sent)
		outer.Write(wire.kept.Next(10 << 10))
		server.SetDeadline(time.Now().Add(patience))
		_, err = server.Read(make([]byte, 1))
		must.Succeed(t, err)
		s := &pair.(*loopPair).sides[client]
		untilInLoop(t, r, "the loop waits for more", func() bool { return !s.readable })
		inFirstLoop(r, func() {
			if buffered := s.tls.records.Buffered(); (buffered == 0) != (free == 0) || int(s.tls.charged) != buffered {
				t.Errorf("with %d bytes free, %d are buffered and %d charged", free, buffered, s.tls.charged)
			}
		})
		outer.Write(wire.kept.Bytes())
		outer.CloseWrite()
		if got, err := io.ReadAll(server); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("with %d bytes free, %d bytes came: %v", free, len(got), err)
		}
		pair.Close("test_over")
	}
}

func TestNoPipeIsBorrowedWithoutRoomForIt(t *testing.T) {
	t.Parallel()
	r := runningLoop(t)
	leave(t, r, 8*pipeSize)
	inFirstLoop(r, func() {
		l := r.loops[0]
		first, second := l.borrowPipe(), l.borrowPipe()
		if first == nil || second != nil {
			t.Errorf("the pipes are %v and %v, but there is room for one", first, second)
		}
		l.returnPipe(first)
		l.returnPipe(second)
	})
}

func TestALargeFirstMessageIsChargedUntilTheSetupEnds(t *testing.T) {
	t.Parallel()
	for free, want := range map[int64]error{1 << 20: nil, 100 << 10: budget.ErrUsedUp} {
		r := runningLoop(t)
		leave(t, r, free)
		read := make(chan error, 1)
		addr, stop := serveInCoroutines(t, r, func(c *Conn) {
			defer c.Close()
			_, err := io.ReadFull(c, make([]byte, 64<<10))
			read <- err
		})
		dialled(t, addr).Write(make([]byte, 64<<10))
		if err := <-read; err != want {
			t.Errorf("with %d bytes free: %v, want %v", free, err, want)
		}
		stop()
		untilInLoop(t, r, "nothing is charged", func() bool { return r.budget.Stats()[budget.Connection].Held.Memory == 0 })
	}
}

// A lingering setup discards its input without a charge. The next connection reuses its coroutine, and must be charged again.
func TestAFirstMessageIsChargedAfterAnotherSetupHasLingered(t *testing.T) {
	t.Parallel()
	r := runningLoop(t)
	leave(t, r, 100<<10)
	lingered, read := make(chan struct{}), make(chan error, 1)
	first := true
	addr, stop := serveInCoroutines(t, r, func(c *Conn) {
		defer c.Close()
		if first {
			first = false
			Linger(c)
			close(lingered) // The loop ends this setup before it accepts another connection.
			return
		}
		_, err := io.ReadFull(c, make([]byte, 64<<10))
		read <- err
	})
	defer stop()
	dialled(t, addr).Close()
	<-lingered
	dialled(t, addr).Write(make([]byte, 64<<10))
	if err := <-read; err != budget.ErrUsedUp {
		t.Errorf("got %v, want %v", err, budget.ErrUsedUp)
	}
}

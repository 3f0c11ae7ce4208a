package relay

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestFinishAcceptsTheQueueAsFarAsAllowed(t *testing.T) {
	t.Parallel()
	const waiting, allowed = 3 * acceptBatch, 2*acceptBatch + 7
	a := newCounting(t, 1)
	allow(a.relay, 0)
	a.run()
	var clients []net.Conn
	for range waiting {
		clients = append(clients, dialled(t, a.addr))
	}
	wanted(t, a.relay)
	allow(a.relay, allowed)
	a.acceptor.Finish()
	<-a.ended
	if n := a.taken.Load(); n != allowed {
		t.Errorf("%d were taken, want %d", n, allowed)
	}
	for i, c := range clients {
		if i < allowed {
			answered(t, c)
		}
		c.Close()
	}
}

func TestAnAcceptorFinishesThoughClientsComeAllTheTime(t *testing.T) {
	t.Parallel()
	const queue = 10
	a := newCounting(t, 1)
	must.Succeed(t, unix.Listen(a.acceptor.loopListener.socket.fd, queue))
	allow(a.relay, 0)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		a.acceptor.Run(func() {
			for {
				c, err := a.acceptor.Accept()
				if err != nil {
					return
				}
				a.relay.Go(c, func() { c.Close() })
				if a.acceptor.acceptedAfterFinish > 10*queue {
					continue // it would go on for ever
				}
				next, err := net.Dial("tcp", a.addr)
				if err != nil {
					t.Error(err)
					return
				}
				next.Close()
			}
		})
	}()
	dialled(t, a.addr)
	wanted(t, a.relay)
	allow(a.relay, 1<<30)
	a.acceptor.Finish()
	<-ended
	if n := a.acceptor.acceptedAfterFinish; n > queue+1 {
		t.Errorf("%d were taken after Finish from a queue for %d", n, queue)
	}
}

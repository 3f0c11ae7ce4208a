package exhook_test

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// testLoop is an [exhook.Loop] for connections that an event loop cannot carry, such as those in memory.
type testLoop struct {
	turn    chan struct{} // holds an element during an event; blocking on a mutex would stop the clock of synctest
	group   *grpcrelay.Group
	clients map[*grpcrelay.Client]bool
	done    atomic.Int64 // calls of Do
}

func newTestLoop() *testLoop {
	return &testLoop{turn: make(chan struct{}, 1), clients: make(map[*grpcrelay.Client]bool)}
}

// event runs f as a turn of its own.
func (l *testLoop) event(f func()) {
	l.turn <- struct{}{}
	f()
	l.group.Flush()
	<-l.turn
}

func (l *testLoop) Do(f func(*grpcrelay.Group)) bool {
	l.done.Add(1)
	l.event(func() { f(l.group) })
	return true
}

// run calls Tick until ctx ends.
func (l *testLoop) run(ctx context.Context) {
	t := time.NewTicker(10 * time.Millisecond)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			l.event(func() { l.group.Tick(time.Now()) })
		}
	}
}

// suspend lets time pass without events.
func (l *testLoop) suspend(d time.Duration) {
	l.turn <- struct{}{}
	time.Sleep(d)
	<-l.turn
}

func (l *testLoop) AddProvider(nc net.Conn, o grpcrelay.ProviderOptions, begun func(*grpcrelay.Provider)) error {
	l.serve(nc, func(w grpcrelay.Writer) peer {
		conn := l.group.Provider(w, o)
		begun(conn)
		return conn
	})
	return nil
}

func (l *testLoop) serveClient(nc net.Conn) {
	var client *grpcrelay.Client
	l.serve(nc, func(w grpcrelay.Writer) peer {
		client = l.group.Client(w)
		l.clients[client] = true
		return client
	})
	l.event(func() { delete(l.clients, client) })
}

// peer is a connection of the group.
type peer interface {
	Receive(b []byte)
	Resume()
	Ended(err error)
}

// serve carries a connection until it has ended.
func (l *testLoop) serve(nc net.Conn, begin func(grpcrelay.Writer) peer) {
	w := &queuedWriter{queued: make(chan struct{}, 1)}
	var p peer
	l.event(func() { p = begin(w) })
	ended := make(chan struct{})
	var writing sync.WaitGroup
	writing.Go(func() { l.write(nc, w, p, ended) })
	b := make([]byte, 64<<10)
	for {
		n, err := nc.Read(b)
		if n > 0 {
			l.event(func() { p.Receive(b[:n]) })
		}
		if err != nil {
			nc.Close()
			close(ended)
			writing.Wait()
			l.event(func() { p.Ended(err) })
			return
		}
	}
}

// write sends what is queued until the connection ends.
func (l *testLoop) write(nc net.Conn, w *queuedWriter, p peer, ended <-chan struct{}) {
	for {
		select {
		case <-w.queued:
		case <-ended:
			return
		}
		var b []byte
		var closing bool
		l.event(func() {
			b, closing = w.b, w.closing
			w.b, w.sending = nil, len(b)
		})
		_, err := nc.Write(b)
		if err != nil || closing {
			nc.Close()
		}
		l.event(func() {
			w.sending = 0
			p.Resume()
		})
	}
}

// queuedWriter is a [grpcrelay.Writer] whose bytes are sent after the turn.
type queuedWriter struct {
	b       []byte
	sending int
	closing bool
	queued  chan struct{}
}

func (w *queuedWriter) Write(b []byte) {
	w.b = append(w.b, b...)
	w.wake()
}

func (w *queuedWriter) Backlog() int { return len(w.b) + w.sending }

func (w *queuedWriter) Close() {
	w.closing = true
	w.wake()
}

func (w *queuedWriter) wake() {
	select {
	case w.queued <- struct{}{}:
	default:
	}
}

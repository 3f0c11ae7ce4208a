package admin

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/internal/test/must"
)

// pipeListener accepts connections in memory, because the clock of synctest stands still while a goroutine waits for a real socket.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, open := <-l; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9901} }

func TestASlowReloadIsAnsweredAsLongAsTheCommandWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &process{reloading: make(chan struct{}, 1), release: make(chan struct{})}
		s := New(Options{Source: p, Control: p, Gatherer: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler), IsOwner: owner})
		ctx, stop := context.WithCancel(t.Context())
		l := make(pipeListener)
		served := make(chan error, 1)
		go func() { served <- s.Serve(ctx, l) }()
		// A server that shuts down uses a timer to wait for its last connection. The clock of synctest stops when this function
		// returns, so the function has to wait for the server, or synctest reports a deadlock.
		defer func() {
			stop()
			must.Succeed(t, <-served)
		}()
		client, server := net.Pipe()
		defer client.Close()
		l <- server

		time.AfterFunc(reloadTimeout-time.Second, func() { close(p.release) })
		request := must.Value(http.NewRequest(http.MethodPost, "http://127.0.0.1:9901/api/v1/reload", nil))(t)
		must.Succeed(t, request.Write(client))
		response := must.Value(http.ReadResponse(bufio.NewReader(client), request))(t)
		defer response.Body.Close()
		if body := must.Value(io.ReadAll(response.Body))(t); response.StatusCode != http.StatusOK {
			t.Errorf("status = %d with %s, want 200", response.StatusCode, body)
		}
	})
}

package proxy

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestTCPHalfClosesBothWays(t *testing.T) {
	t.Parallel()
	for _, clientFirst := range []bool{true, false} {
		eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
			e := newEndpoint(t, nil)
			s := settings(TCP)
			secure(s)
			r := newRig(t, s, e.addr)
			client := enter(r.dial(t))
			server := e.next(t)

			var first, second stream = client, server
			reason := "client_closed"
			if !clientFirst {
				first, second, reason = server, client, "upstream_closed"
			}
			send(t, first, []byte("question"))
			must.Succeed(t, first.CloseWrite())
			question, err := io.ReadAll(second)
			if string(question) != "question" || err != nil {
				t.Errorf("got %q, %v", question, err)
			}
			// The other direction still works, for as much as anybody likes.
			answer := bytes.Repeat([]byte("answer"), 100_000)
			go func() {
				second.Write(answer)
				second.CloseWrite()
			}()
			if got, err := io.ReadAll(first); !bytes.Equal(got, answer) || err != nil {
				t.Errorf("got %d bytes, %v", len(got), err)
			}
			r.wantClosed(t, reason)
		})
	}
}

func TestAnEndpointMaySendFirst(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, func(c *net.TCPConn) { c.Write([]byte("220 welcome")) })
		s := settings(TCP)
		secure(s)
		r := newRig(t, s, e.addr)
		client := enter(r.dial(t))
		receiveText(t, client, "220 welcome")
	})
}

func TestAResetOfTheEndpointHasItsOwnReason(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	r := newRig(t, settings(TCP), e.addr)
	client := r.dial(t)
	server := e.next(t)
	send(t, client, []byte("hello"))
	receiveText(t, server, "hello") // nothing is under way when the reset comes
	must.Succeed(t, server.SetLinger(0))
	hangUp(t, server, client)
	r.wantClosed(t, "upstream_reset")
}

// A stalled handshake that takes more than 5 s must not use up the time for all endpoints.
func TestTCPTriesTheNextEndpointAfterALongTimeout(t *testing.T) {
	t.Parallel()
	a, b := newEndpoint(t, nil), newEndpoint(t, nil)
	s := settings(TCP)
	s.Route.Dialer.Timeout, s.Route.Dialer.TLS, s.Route.ConnackTimeout = 5200*time.Millisecond, upstreamTLS(t), time.Hour
	r := newRig(t, s, a.addr, b.addr)
	r.dial(t)
	testwait.Until(t, "both endpoints are tried", func() bool { return a.dials.Load() == 1 && b.dials.Load() == 1 })
	CloseAll([]*Listener{r.Listener}, "test_over")
}

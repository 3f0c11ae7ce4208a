package web

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
)

func TestARequestIsResetOnlyIfItsClientWaitedBeforeItLeft(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	left, leave := context.WithCancel(t.Context())
	leave()
	for waited, want := range map[time.Duration]error{givenUpAfter: syscall.ECONNRESET, -time.Hour: io.EOF} {
		dialled, err := new(dial.Dialer).Dial(t.Context(), l.Addr().String(), nil)
		if err != nil {
			t.Fatal(err)
		}
		c := newEndpointConn(dialled, nil, func() {})
		c.unanswered.Store(&unanswered{left, time.Now().Add(-waited)})
		c.Close()
		endpoint, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := endpoint.Read(make([]byte, 1)); !errors.Is(err, want) {
			t.Errorf("after %v: %v, want %v", waited, err, want)
		}
		endpoint.Close()
	}
}

package probe

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestABrokerThatAuthenticatesFirstGetsOneConnectThroughAGate(t *testing.T) {
	t.Parallel()
	var connects atomic.Int32
	refuse := func(c net.Conn) {
		defer c.Close()
		if n, _ := c.Read(make([]byte, 256)); n > 0 {
			connects.Add(1)
			c.Write([]byte{0x20, 2, 0, 5})
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	listener, gate := testport.Listen(t), new(Gate)
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			go refuse(c)
		}
	}()
	addr := listener.Addr().String()
	if identity, err := (MQTT{Gate: gate}).Identify(ctx, addr); identity != Broker || err != nil {
		t.Fatalf("identity %d: %v", identity, err)
	}
	var logins sync.WaitGroup
	for range 3 {
		logins.Go(func() {
			if _, err := (Login{Gate: gate, ClientID: "test"}).Open(ctx, addr); !errors.Is(err, ErrSpared) {
				t.Errorf("a further login ends with %v", err)
			}
		})
	}
	logins.Wait()
	if n := connects.Load(); n != 1 {
		t.Errorf("the broker has got %d CONNECT packets", n)
	}
}

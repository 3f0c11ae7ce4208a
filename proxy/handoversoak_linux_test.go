package proxy

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// Connections are moved at any moment of their lives, from a process that still accepts to another one and back.
func TestClientsComeAndGoInASoakOfHandovers(t *testing.T) {
	t.Parallel()
	const atOnce = 10
	connections := 30
	if testneed.Long() {
		connections = 100
	}
	e := newEndpoint(t, broker)
	plain, secure := settings(MQTT), settings(MQTT)
	secure.TLS = serverTLS(t)
	config := clientTLS(t)
	for name, s := range map[string]*Settings{"plain": plain, "TLS": secure} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rigs := []*rig{newProcess(t, s, e.addr), newProcess(t, s, e.addr)}
			next := make(chan int)
			var clients sync.WaitGroup
			for range atOnce {
				clients.Go(func() {
					for i := range next {
						if err := callOn(rigs[i%2].addr, s.TLS != nil, config); err != nil {
							t.Error(err)
						}
					}
				})
			}
			over, moves := make(chan struct{}), make(chan int)
			go func() {
				n := 0
				for i := 0; ; i = 1 - i {
					n += rigs[i].handOverTo(t, rigs[1-i])
					for served := answered(rigs); answered(rigs) == served; { // else the next move might always come first
						select {
						case <-over:
							moves <- n
							return
						case <-time.After(time.Millisecond):
						}
					}
				}
			}()
			for i := range connections {
				next <- i
			}
			close(next)
			clients.Wait()
			close(over)
			if n := <-moves; n == 0 {
				t.Error("none has moved")
			}
			testwait.Until(t, "a line in an access log for each connection", func() bool {
				return rigs[0].Stats().Closed["client_closed"]+rigs[1].Stats().Closed["client_closed"] == uint64(connections)
			})
		})
	}
}

// answered returns how many bytes the clients got.
func answered(rigs []*rig) (n uint64) {
	for _, r := range rigs {
		n += r.Stats().BytesOut
	}
	return n
}

// callOn sends messages for a while and checks the answers.
func callOn(addr string, secure bool, config *tls.Config) error {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer func() { c.Close() }()
	c.SetDeadline(time.Now().Add(testTimeout))
	if secure {
		c = tls.Client(c, config)
	}
	if _, err := c.Write(testmqtt.Connect("visitor", 10)); err != nil {
		return err
	}
	if _, err := io.ReadFull(c, make([]byte, len(connack))); err != nil {
		return err
	}
	for range rand.IntN(10) {
		b := bytes.Repeat([]byte{0xc0, 0}, 1+rand.IntN(20_000))
		go c.Write(b)
		got := make([]byte, len(b))
		if _, err := io.ReadFull(c, got); err != nil {
			return err
		}
		if !bytes.Equal(got, b) {
			return io.ErrNoProgress
		}
	}
	return nil
}

package load_test

import (
	"net"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/internal/test/must"
)

func stormAt(addr string, conns int) load.StormOptions {
	return load.StormOptions{Addr: addr, ServerName: "soak.test", Conns: conns, Timeout: time.Minute, GiveUp: time.Minute}
}

func TestTheClientsOfAStormShakeHandsWithCryptoTLSAndStay(t *testing.T) {
	addr, _ := terminate(t, listen(t).Addrs()[0])
	for resume, want := range map[bool]int{false: 0, true: 30} {
		opts := stormAt(addr, 30)
		opts.Resume = resume
		clients, r, err := load.Storm(t.Context(), opts)
		must.Succeed(t, err)
		if alive := clients.Ping(); r.OK != 30 || r.Resumed != want || r.P99 <= 0 || len(r.Failed) > 0 || alive.OK != 30 {
			t.Errorf("with tickets %t: %+v; afterwards %+v", resume, r, alive)
		}
		clients.Close()
	}
}

func TestTheClientsOfAStormTryAgain(t *testing.T) {
	addr, _ := terminate(t, listen(t).Addrs()[0])
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer l.Close()
	wg.Go(func() {
		for n := 0; ; n++ {
			c, err := l.Accept()
			switch {
			case err != nil:
				return
			case n < 5:
				c.Close()
			default:
				wg.Go(func() { relay(c, addr) })
			}
		}
	})
	clients, r, err := load.Storm(t.Context(), stormAt(l.Addr().String(), 10))
	must.Succeed(t, err)
	defer clients.Close()
	failed := 0
	for _, n := range r.Failed {
		failed += n
	}
	if r.OK != 10 || failed != 5 {
		t.Errorf("%+v, want 10 clients after 5 failed attempts", r)
	}
}

func TestAStormLastsUntilItsLastClientIsConnected(t *testing.T) {
	addr, _ := terminate(t, listen(t).Addrs()[0])
	opts := stormAt(addr, 2)
	opts.Spread = 40 * time.Millisecond
	clients, r, err := load.Storm(t.Context(), opts)
	must.Succeed(t, err)
	defer clients.Close()
	if r.OK != 2 || r.Took < opts.Spread/2 {
		t.Errorf("%+v, want 2 clients, the second after %v", r, opts.Spread/2)
	}
}

func TestAStormThatDoesNotEndHasNoTime(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0") // Nobody accepts, so the handshakes time out.
	must.Succeed(t, err)
	defer l.Close()
	opts := stormAt(l.Addr().String(), 3)
	opts.Timeout, opts.GiveUp = 10*time.Millisecond, 50*time.Millisecond
	if _, r, err := load.Storm(t.Context(), opts); err != nil || r.OK != 0 || r.P99 != 0 || r.Took < opts.GiveUp {
		t.Errorf("%+v, %v", r, err)
	}
}

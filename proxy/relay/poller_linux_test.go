package relay

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	cryptorand "crypto/rand"
	"crypto/tls"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func openPoller(t *testing.T) *poller {
	t.Helper()
	p := must.Value(newPoller())(t)
	t.Cleanup(p.close)
	return p
}

// No timer helps a poller here before the test's patience ends, so a single lost wake-up fails it.
func TestASoakOfPollersLosesNoWakeUpHoweverTheyWait(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup
	for seed := range uint64(16) {
		p, requests := openPoller(t), make(chan struct{}, 1)
		all.Go(func() {
			for range requests {
				p.wake()
			}
		})
		all.Go(func() {
			defer close(requests)
			random := rand.New(rand.NewPCG(seed, 4))
			for round := range sized(300, 10_000) {
				requests <- struct{}{}
				if !awaitAnyhow(p, random) {
					t.Errorf("seed %d: wake-up %d was lost", seed, round)
					return
				}
				p.clearWake()
			}
		})
	}
	for range 3 {
		runtime.GC()
	}
	all.Wait()
}

// awaitAnyhow waits for an event in randomly chosen ways, and reports whether it has come in time.
func awaitAnyhow(p *poller, random *rand.Rand) bool {
	limit := time.Now().Add(patience)
	for time.Now().Before(limit) {
		var events []unix.EpollEvent
		switch random.IntN(6) {
		case 0:
			events, _ = p.waitDirectly()
		case 1:
			events = p.pending()
		case 2:
			events = p.waitInNetpoller(time.Now().Add(time.Duration(random.IntN(100)) * time.Microsecond))
		default:
			p.gate.setDeadline(limit) // An earlier one would hide a loss.
			events = p.waitInNetpoller(limit)
		}
		if len(events) > 0 {
			return true
		}
	}
	return false
}

func TestAQuietWaitEndsAtTheEarliestDeadline(t *testing.T) {
	t.Parallel()
	p := openPoller(t)
	rescue := time.AfterFunc(patience, p.wake)
	defer rescue.Stop()
	p.gate.setDeadline(time.Now().Add(time.Hour))
	for range 2 {
		deadline := time.Now().Add(5 * time.Millisecond)
		if events := p.waitInNetpoller(deadline); len(events) > 0 || time.Now().Before(deadline) {
			t.Fatalf("the wait has ended %v after its deadline, with %d events", time.Since(deadline), len(events))
		}
	}
}

func TestALoopLeavesTheNetpollerOnlyForLongerWork(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		events int
		worked time.Duration
		leaves bool
	}{
		"a message":   {1, briefWork, false},
		"a broadcast": {fewEvents + 1, 0, true},
		"a download":  {1, 2 * briefWork, true},
	} {
		p := openPoller(t)
		p.gate.wait(time.Now(), p.tryPollFunc) // This opens the gate.
		for range c.events {
			fd := must.Value(unix.Eventfd(1, unix.EFD_CLOEXEC))(t)
			t.Cleanup(func() { unix.Close(fd) })
			must.Succeed(t, unix.EpollCtl(p.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN}))
		}
		synctest.Test(t, func(*testing.T) {
			p.woke = time.Now().Add(-c.worked)
			p.pending()
		})
		if reached := rawReady(p.gate.fd, unix.POLLIN); reached == c.leaves {
			t.Errorf("%s: its events reach the netpoller = %v, want %v", name, reached, !c.leaves)
		}
	}
}

func TestAHandshakeLeavesTheNetpollerOnlyForASlowKey(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		key    crypto.PrivateKey
		leaves bool
	}{
		"P-256": {must.Value(ecdsa.GenerateKey(elliptic.P256(), cryptorand.Reader))(t), false},
		"P-384": {must.Value(ecdsa.GenerateKey(elliptic.P384(), cryptorand.Reader))(t), true},
		"RSA":   {testcert.TLS(t, testcert.NewCA(t), ca.Leaf{RSA: true}).PrivateKey, true},
	} {
		l := &loop{poller: openPoller(t)}
		l.poller.gate.wait(time.Now(), l.poller.tryPollFunc) // This opens the gate.
		h := handshakeHooks{conn: &Conn{socket: socket{loop: l, coroutine: new(coroutine)}}}
		key := h.withHookedKey(tls.Certificate{PrivateKey: c.key}).PrivateKey.(crypto.Signer)
		must.Value(key.Sign(cryptorand.Reader, make([]byte, crypto.SHA256.Size()), crypto.SHA256))(t)
		if left := !l.poller.gate.isOpen; left != c.leaves {
			t.Errorf("%s: the loop has left the netpoller = %v, want %v", name, left, c.leaves)
		}
	}
}

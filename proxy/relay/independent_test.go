package relay

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/relay/record"
)

// independent returns a connection that has left the relay, and its other end.
func independent(t *testing.T, v variant) (outer, inner net.Conn) {
	t.Helper()
	r := newRelay(t, v.loops)
	t.Cleanup(running(t, r))
	raw, accepted := tcpPair(t)
	t.Cleanup(func() { raw.Close() })
	raw.SetDeadline(time.Now().Add(patience))
	c, err := NewConn(accepted, nil)
	must.Succeed(t, err)
	var near net.Conn = c
	outer = raw
	if v.tls != 0 {
		peer := v.peer(t, raw, nil)
		shaken := make(chan error, 1)
		go func() { shaken <- peer.Handshake() }()
		near = v.handshake(t, r, c)
		must.Succeed(t, <-shaken)
		outer = peer
	}
	inner, err = Independent(near)
	must.Succeed(t, err)
	t.Cleanup(func() { inner.Close() })
	return outer, inner
}

func TestAnIndependentConnectionReadsAndWritesAtTheSameTime(t *testing.T) {
	t.Parallel()
	eachVariant(t, func(t *testing.T, v variant) {
		outer, inner := independent(t, v)
		const size = 4 << 20
		var all sync.WaitGroup
		for i, c := range []net.Conn{outer, inner} {
			all.Go(func() {
				if _, err := c.Write(stream(uint64(i), 0, size)); err != nil {
					t.Error(err)
				}
			})
			all.Go(func() {
				got := make([]byte, size)
				if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, stream(uint64(1-i), 0, size)) {
					t.Errorf("side %d received something else, %v", i, err)
				}
			})
		}
		all.Wait()
		inner.SetReadDeadline(time.Now().Add(-time.Second))
		if _, err := inner.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after the deadline: %v", err)
		}
		inner.SetReadDeadline(time.Time{})
		must.Succeed(t, inner.Close())
		if n, err := outer.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("after the end: %d bytes, %v", n, err)
		}
	})
}

// net/http decides by these errors whether to repeat a request, and whether to answer one that it could not read.
func TestAnIndependentConnectionFailsWithTheErrorsOfPackageNet(t *testing.T) {
	t.Parallel()
	outer, inner := independent(t, variant{})
	expect := func(err error, op string, cause error) {
		t.Helper()
		if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Op != op || !errors.Is(err, cause) {
			t.Errorf("got %v, want %s: %v", err, op, cause)
		}
	}
	buf := make([]byte, 1)
	inner.SetReadDeadline(time.Now())
	_, err := inner.Read(buf)
	expect(err, "read", os.ErrDeadlineExceeded)

	inner.SetDeadline(time.Now().Add(patience))
	outer.(*net.TCPConn).SetLinger(0)
	outer.Close()
	_, err = inner.Read(buf)
	expect(err, "read", syscall.ECONNRESET)
	if _, err = inner.Read(buf); err != io.EOF {
		t.Errorf("a read after the end: %v", err)
	}
	_, err = inner.Write(buf)
	expect(err, "write", syscall.EPIPE)

	inner.Close()
	_, err = inner.Read(buf)
	expect(err, "read", net.ErrClosed)
}

func TestKeyUpdatesOfAPeerThatDoesNotReadCostOneGoroutineAndEndTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secret := make([]byte, 32)
		secrets := record.Secrets{Suite: tls.TLS_AES_128_GCM_SHA256, Read: secret, Write: secret}
		ours, err := record.New(secrets)
		must.Succeed(t, err)
		peer, err := record.New(secrets)
		must.Succeed(t, err)
		c := &independentTLS{TLS: &TLS{rec: ours}}
		c.writing.Lock() // as during a write that the peer does not take
		before := runtime.NumGoroutine()
		for i := 0; c.err == nil && i < maxReplies; i++ {
			c.open(peer.Seal(peer.KeyUpdate(nil, true), []byte("x")))
		}
		if more := runtime.NumGoroutine() - before; more > 100 || c.err != errBacklog { // other tests may start some
			t.Errorf("%d more goroutines; the error is %v", more, c.err)
		}
		c.mu.Lock()
		c.released = true
		c.mu.Unlock()
		c.writing.Unlock()
	})
}

package relay

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"flag"
	"io"
	mrand "math/rand/v2"
	"net"
	"runtime"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testselect"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// Tests run in parallel, unless they count what belongs to the whole process, such as goroutines or files.
func TestMain(m *testing.M) {
	flag.Set("test.parallel", "16") // The tests mostly wait, so one for each core is too few. The command line overrides this.
	runtime.GOMAXPROCS(64)          // An event loop keeps its processor while it waits, and each test has its own loops.
	goleak.VerifyTestMain(testselect.Of(m))
}

func TestASoakWithHalfCloseLosesNothingEitherWay(t *testing.T) {
	t.Parallel()
	size := uint64(sized(2<<20, 64<<20))
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			var c Counters
			g := newRig(t, v, Options{Idle: time.Hour, Counters: &c})
			type sum = [sha256.Size]byte
			send := func(w net.Conn, seed uint64) <-chan sum {
				out := make(chan sum, 1)
				go func() {
					h := sha256.New()
					rng := mrand.New(mrand.NewPCG(seed, 1))
					random := make([]byte, 300<<10)
					mrand.NewChaCha8([32]byte{byte(seed)}).Read(random)
					for left := int(size); left > 0; {
						n := min(left, 1+rng.IntN(100<<10))
						chunk := random[rng.IntN(200<<10):]
						h.Write(chunk[:n])
						if _, err := w.Write(chunk[:n]); err != nil {
							t.Error(err)
						}
						left -= n
					}
					w.(closeWriter).CloseWrite()
					out <- sum(h.Sum(nil))
				}()
				return out
			}
			receive := func(r io.Reader) <-chan sum {
				out := make(chan sum, 1)
				go func() {
					h := sha256.New()
					if _, err := io.Copy(h, r); err != nil {
						t.Error(err)
					}
					out <- sum(h.Sum(nil))
				}()
				return out
			}
			up, down := send(g.client, 1), send(g.server, 2)
			upGot, downGot := receive(g.server), receive(g.client)
			if <-up != <-upGot {
				t.Error("client to server: bytes differ")
			}
			if <-down != <-downGot {
				t.Error("server to client: bytes differ")
			}
			res := g.wait(t)
			want := Result{
				Reason: res.Reason, ClientSilence: res.ClientSilence, UpstreamSilence: res.UpstreamSilence,
				FromClient: size, ToUpstream: size, FromUpstream: size, ToClient: size,
			}
			if res != want {
				t.Errorf("result %+v, want %+v", res, want)
			}
			if c.FromClient.Load() != size || c.ToClient.Load() != size {
				t.Errorf("counters %d, %d, want %d both", c.FromClient.Load(), c.ToClient.Load(), size)
			}
		})
	}
}

func TestTheOtherDirectionOutlivesAHalfClose(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			g := newRig(t, v, Options{})
			g.client.Write([]byte("ask"))
			must.Succeed(t, g.client.(closeWriter).CloseWrite())
			got, err := io.ReadAll(g.server)
			if string(got) != "ask" || err != nil {
				t.Fatalf("server got %q, %v", got, err)
			}
			g.server.Write([]byte("answer"))
			g.server.Close()
			got, err = io.ReadAll(g.client)
			if string(got) != "answer" || err != nil {
				t.Fatalf("client got %q, %v", got, err)
			}
			if res := g.wait(t); res.Reason != ClientClosed {
				t.Errorf("reason %s, want %s", res.Reason, ClientClosed)
			}
		})
	}
}

func TestBytesThatCameWithTheHandshakeGoFirst(t *testing.T) {
	t.Parallel()
	for _, loops := range []int{0, 1} {
		r := newRelay(t, loops)
		ctx, cancel := context.WithCancel(context.Background())
		stopped := make(chan struct{})
		go func() { r.Run(ctx); close(stopped) }()
		defer func() { cancel(); <-stopped }()

		co, ci := tcpPair(t)
		so, si := tcpPair(t)
		defer co.Close()
		defer so.Close()
		c, err := NewConn(ci, []byte("early "))
		must.Succeed(t, err)
		u, err := NewConn(si, nil)
		must.Succeed(t, err)
		done := make(chan Result, 1)
		_, err = r.Add(c, u, Options{}, func(res Result) { done <- res })
		must.Succeed(t, err)
		co.Write([]byte("late"))
		co.Close()
		got, err := io.ReadAll(so)
		if string(got) != "early late" || err != nil {
			t.Errorf("got %q, %v", got, err)
		}
		so.Close()
		<-done
	}
}

func TestAPeerThatNeverReadsEndsAtTheIdleTime(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v.narrowed().impatient(), Options{Idle: 300 * time.Millisecond})
			written := make(chan int64, 1)
			go func() {
				n, _ := io.Copy(g.server, neverEnding{})
				written <- n
			}()
			res := g.wait(t)
			if res.Reason != IdleTimeout {
				t.Errorf("reason %s, want %s", res.Reason, IdleTimeout)
			}
			if n := <-written; n > 64<<20 {
				t.Errorf("%d bytes were taken for a client that reads none", n)
			}
		})
	}
}

type neverEnding struct{}

func (neverEnding) Read(p []byte) (int, error) { return len(p), nil }

func TestOnlyTheClientsBytesCountForAClientIdleTime(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v, Options{Idle: 300 * time.Millisecond, IdleClient: true})
			go io.Copy(io.Discard, g.client)
			stop := make(chan struct{})
			defer close(stop)
			go func() {
				for {
					select {
					case <-stop:
						return
					case <-time.After(50 * time.Millisecond):
						g.server.Write([]byte("still here"))
					}
				}
			}()
			if res := g.wait(t); res.Reason != IdleTimeout {
				t.Errorf("reason %s, want %s", res.Reason, IdleTimeout)
			}
		})
	}
}

func TestAnActivePairOutlivesItsIdleTime(t *testing.T) {
	t.Parallel()
	const idle = 400 * time.Millisecond
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			for {
				began := time.Now()
				g := newRig(t, v, Options{Idle: idle})
				ended, longestPause := g.stayActive(t, began, 4*idle, idle/4)
				if !ended {
					return
				}
				if longestPause < idle/2 { // the relay may see longer ones than this test
					t.Fatalf("it ended although no pause was longer than %v", longestPause)
				}
				// The host was so busy that this test paused for too long: try again.
			}
		})
	}
}

// stayActive sends a byte at intervals. It reports whether the pair ended, and the longest time between two bytes, or between began and the first one.
func (g *rig) stayActive(t *testing.T, began time.Time, during, interval time.Duration) (ended bool, longestPause time.Duration) {
	t.Helper()
	buf := make([]byte, 1)
	for last := began; time.Since(began) < during; {
		_, err := g.client.Write([]byte("x"))
		if err == nil {
			_, err = io.ReadFull(g.server, buf)
		}
		longestPause = max(longestPause, time.Since(last))
		if err != nil {
			return true, longestPause
		}
		last = time.Now()
		select {
		case <-g.result:
			return true, max(longestPause, time.Since(last))
		case <-time.After(interval):
		}
	}
	return false, longestPause
}

func TestAResetReachesTheOtherEndAsAClose(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v.impatient(), Options{})
			g.client.Write([]byte("last words"))
			buf := make([]byte, 10)
			_, err := io.ReadFull(g.server, buf)
			must.Succeed(t, err)
			raw := g.client
			if tc, ok := raw.(*tls.Conn); ok {
				raw = tc.NetConn()
			}
			raw.(*net.TCPConn).SetLinger(0)
			raw.Close()
			g.server.SetReadDeadline(time.Now().Add(patience))
			if n, err := g.server.Read(buf); n != 0 || err != io.EOF {
				t.Errorf("server read %d, %v, want EOF", n, err)
			}
			res := g.wait(t)
			if res.Reason != ClientReset || !errors.Is(res.Err, syscall.ECONNRESET) {
				t.Errorf("result %+v, want %s", res, ClientReset)
			}
		})
	}
}

func TestWhatAnEndpointSentBeforeItDiedStillArrives(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v.impatient(), Options{})
			g.client.Write([]byte("mostly unread by the server"))
			// The pair counts bytes before it writes them, so only a read shows that they have reached the server.
			buf := make([]byte, 3)
			g.server.SetReadDeadline(time.Now().Add(patience))
			must.Value(io.ReadFull(g.server, buf))(t)
			g.server.Write([]byte("bye"))
			g.client.SetReadDeadline(time.Now().Add(patience))
			_, err := io.ReadFull(g.client, buf)
			must.Succeed(t, err)
			g.server.Close() // with bytes unread: the kernel sends RST
			if _, err := g.client.Read(buf); err != io.EOF {
				t.Errorf("client read %v, want EOF", err)
			}
			if res := g.wait(t); res.Reason != UpstreamReset {
				t.Errorf("reason %s, want %s", res.Reason, UpstreamReset)
			}
		})
	}
}

func TestAnEndpointThatReadsOnlyAfterTheLingerGetsTheLastMessage(t *testing.T) {
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			g := newRig(t, v, Options{Linger: 200 * time.Millisecond})
			must.Value(g.client.Write([]byte("last")))(t)
			testwait.Until(t, "the client has sent something", func() bool { n, _ := g.pair.Bytes(); return n > 0 })
			must.Succeed(t, g.client.(closeWriter).CloseWrite())
			g.wait(t)
			g.server.SetReadDeadline(time.Now().Add(patience))
			if got, err := io.ReadAll(g.server); string(got) != "last" || err != nil {
				t.Errorf("the endpoint has read %q, %v", got, err)
			}
		})
	}
}

func TestLingerBoundsAClientThatDoesNotCloseAfterItsEndpointDid(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v, Options{Linger: 200 * time.Millisecond})
			g.server.Close()
			if _, err := io.ReadAll(g.client); err != nil {
				t.Error(err)
			}
			if res := g.wait(t); res.Reason != UpstreamClosed {
				t.Errorf("reason %s, want %s", res.Reason, UpstreamClosed)
			}
		})
	}
}

func TestCloseNamesTheReasonAndSendsCloseNotify(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			g := newRig(t, v, Options{})
			g.pair.Close("kicked")
			g.pair.Close("too late")
			if _, err := g.client.Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("client read %v, want a clean EOF", err)
			}
			if res := g.wait(t); res.Reason != "kicked" {
				t.Errorf("reason %s, want kicked", res.Reason)
			}
		})
	}
}

func TestCloseEndsAPairWhoseClientReadsNothing(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v.narrowed().impatient(), Options{})
			g.flood(t, g.server)
			g.pair.Close("kicked")
			res := g.wait(t)
			if res.Reason != "kicked" {
				t.Errorf("reason %s, want kicked", res.Reason)
			}
			if res.ToClient > res.FromUpstream {
				t.Errorf("%d bytes were counted for the client, want at most %d", res.ToClient, res.FromUpstream)
			}
		})
	}
}

func TestAddRefusesAForeignConnectionAndTakesNothing(t *testing.T) {
	t.Parallel()
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()
	_, err := newRelay(t, 0).Add(a, b, Options{}, func(Result) { t.Error("done was called") })
	if err == nil {
		t.Error("a pipe was accepted")
	}
}

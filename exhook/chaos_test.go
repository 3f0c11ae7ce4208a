package exhook_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// odd serves connections in place of a provider, in ways that no provider should.
func odd(t *testing.T, l net.Listener, serve func(net.Conn)) {
	var running sync.WaitGroup
	var mu sync.Mutex
	open := map[net.Conn]bool{}
	running.Go(func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			mu.Lock()
			open[nc] = true
			mu.Unlock()
			running.Go(func() {
				serve(nc)
				nc.Close()
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		mu.Lock()
		for nc := range open {
			nc.Close()
		}
		mu.Unlock()
		running.Wait()
	})
}

func TestOddProvidersHarmNobody(t *testing.T) {
	for what, serve := range map[string]func(net.Conn){
		"accepts and says nothing": func(nc net.Conn) { io.Copy(io.Discard, nc) },
		"closes at once":           func(net.Conn) {},
		"speaks HTML": func(nc net.Conn) {
			io.WriteString(nc, "HTTP/1.1 502 Bad Gateway\r\nContent-Type: text/html\r\n\r\n<html>")
			io.Copy(io.Discard, nc)
		},
		"garbage": func(nc net.Conn) {
			nc.Write(make([]byte, 1000))
			io.Copy(io.Discard, nc)
		},
		// SETTINGS, and then silence for every call.
		"never answers": func(nc net.Conn) {
			nc.Write([]byte{0, 0, 0, 4, 0, 0, 0, 0, 0})
			io.Copy(io.Discard, nc)
		},
	} {
		t.Run(what, func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				l, err := in.listen("odd")
				if err != nil {
					t.Fatal(err)
				}
				odd(t, l, serve)
				good := in.provider(t, "client.authenticate")
				r := aRigAt(t, setup{in: in, pool: balancer.Options{MaxFails: 3}, settings: exhook.Settings{Retries: 1}}, good.addr, "odd")
				got, err := r.load(hook.V2, node1)
				if err != nil || shown(got) != "[client.authenticate]" {
					t.Fatalf("EMQX is told %v, %v", got, err)
				}
				for i := range 50 {
					if reply := r.mustCall(hook.ClientAuthenticate, fmt.Sprint(i), ""); string(reply) != "\x18\x01" {
						t.Fatalf("%x", reply)
					}
				}
			})
		})
	}
}

// Three providers under steady load: one is killed and restarted, another hangs for a while.
func TestSoakAnswersEveryCallInTimeWhateverProvidersDo(t *testing.T) {
	pause := 50 * time.Millisecond // between the calls of a client
	if testneed.Long() {
		pause = 5 * time.Millisecond
	}
	simulate(t, func(t *testing.T, in *pipes) {
		hooks := []string{"client.authenticate", "client.connected", "message.publish"}
		a, b, c := in.provider(t, hooks...), in.provider(t, hooks...), in.provider(t, hooks...)
		var hung atomic.Bool
		c.answers(func(ctx context.Context, h received, q []byte) ([]byte, error) {
			if hung.Load() {
				<-ctx.Done()
			}
			return nil, nil
		})
		r := aRig(t, setup{
			pool:     balancer.Options{MaxFails: 3, FailTimeout: time.Second},
			settings: exhook.Settings{Retries: 2, Hooks: &exhook.Hooks{HedgeAfter: 200 * time.Millisecond}},
		}, a, b, c)
		r.mustLoad(node1)
		r.loaded(a, b, c)

		const deadline = 5 * time.Second
		var good, failed, made, late atomic.Int64
		var lastError atomic.Value
		ctx, stop := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		for i := range 20 {
			clients.Go(func() {
				client := fmt.Sprint("client", i)
				for n := 0; ctx.Err() == nil; n++ {
					h := []hook.Hook{hook.ClientAuthenticate, hook.ClientConnected, hook.MessagePublish}[n%3]
					made.Add(1)
					began := time.Now()
					_, err := r.invokeIn(deadline, hook.Method{Version: hook.V2, Hook: h}.Path(), request(h, client, "t", node1))
					switch {
					case err == nil:
						good.Add(1)
					case grpcstatus.Code(err) == codes.DeadlineExceeded && time.Since(began) >= deadline:
						late.Add(1) // grpc-go ended the call itself, as nothing came before its deadline
					default:
						failed.Add(1)
						lastError.Store(fmt.Sprint(h, " ", err))
						if h == hook.ClientAuthenticate {
							t.Errorf("authenticate: %v", err)
						}
					}
					select {
					case <-time.After(pause):
					case <-ctx.Done():
					}
				}
			})
		}
		more := func(n int64) {
			t.Helper()
			from := good.Load()
			testwait.Until(t, fmt.Sprintf("%d more good calls", n), func() bool { return good.Load() >= from+n })
		}
		more(200)
		b.kill()
		more(200)
		b.start()
		r.back(b)
		more(200)
		hung.Store(true)
		testwait.Until(t, "the hung one out of use", func() bool { return !r.pool.Status().Endpoints[2].Up })
		more(400)
		hung.Store(false)
		r.back(c)
		more(200)
		stop()
		clients.Wait()
		t.Logf("%d calls: %d good, %d failed in time, %d late; last error %v", made.Load(), good.Load(), failed.Load(), late.Load(), lastError.Load())
		if made.Load() != good.Load()+failed.Load()+late.Load() || late.Load() > 0 {
			t.Error("calls without an answer in time")
		}
		testwait.Until(t, "nothing in flight", func() bool {
			return r.status(a.addr).InFlight+r.status(b.addr).InFlight+r.status(c.addr).InFlight == 0 && r.u.Status().Waiting == 0
		})
		for _, s := range r.pool.Status().Endpoints {
			if s.Connections != 0 {
				t.Errorf("%s has %d calls in the pool's books", s.Address, s.Connections)
			}
		}
	})
}

// back waits until a provider serves calls again.
func (r *rig) back(p *provider) {
	r.t.Helper()
	p.forget()
	testwait.Until(r.t, "back", func() bool { return len(p.got()) > 3 && r.status(p.addr).Loaded })
}

func TestARemovedEndpointFinishesItsCalls(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.connected")
		free := make(chan struct{})
		for _, p := range []*provider{a, b} {
			p.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
				if h.client == "slow" {
					<-free
				}
				return nil, nil
			})
		}
		r := aRig(t, setup{}, a, b)
		r.mustLoad(node1)
		answered := make(chan error)
		go func() {
			_, err := r.call(hook.ClientConnected, "slow", "")
			answered <- err
		}()
		testwait.Until(t, "in flight", func() bool { return len(a.got())+len(b.got()) == 1 })
		stays := a
		if len(a.got()) == 1 {
			stays = b
		}
		r.endpoints(stays.addr)
		testwait.Until(t, "one link", func() bool { return len(r.u.Status().Providers) == 1 })
		close(free)
		if err := <-answered; err != nil {
			t.Error(err)
		}
		for range 10 {
			r.mustCall(hook.ClientConnected, "slow", "")
		}
		if n := len(stays.got()); n != 10 {
			t.Errorf("%d calls at the one that stays", n)
		}
	})
}

// The provider ends the first connection with a call in flight that it did not process. The next connection takes the call.
func TestACallThatTheOnlyProviderDidNotTakeGoesOnByItsNextConnection(t *testing.T) {
	bubble(t, setup{settings: exhook.Settings{Retries: 1}}, func(t *testing.T, r *rig, p *provider) {
		l, err := r.net.listen("front")
		if err != nil {
			t.Fatal(err)
		}
		var connections atomic.Int64
		odd(t, l, func(nc net.Conn) {
			if connections.Add(1) == 1 {
				refuseCalls(nc)
				return
			}
			to, err := r.net.dial(t.Context(), p.addr)
			if err != nil {
				t.Error(err)
				return
			}
			defer to.Close()
			go func() {
				io.Copy(to, nc)
				to.Close()
			}()
			io.Copy(nc, to)
		})
		r.endpoints("front")
		r.mustLoad(node1)
		r.mustCall(hook.ClientConnected, "c", "")
		if n := connections.Load(); n != 2 {
			t.Errorf("%d connections", n)
		}
	}, "client.connected")
}

// refuseCalls responds to OnProviderLoaded, and with GOAWAY to the next call.
func refuseCalls(nc net.Conn) {
	io.CopyN(io.Discard, nc, int64(len(http2.ClientPreface)))
	fr, w := http2.NewFramer(nc, nc), newWire()
	fr.WriteSettings()
	for {
		f, err := fr.ReadFrame()
		if err != nil {
			return
		}
		if h, is := f.(*http2.HeadersFrame); is && h.StreamID == 1 {
			w.reply(1, hook.AppendLoaded(nil, specs("client.connected")))
			nc.Write(w.take())
		} else if is {
			fr.WriteGoAway(1, http2.ErrCodeNo, nil)
			return
		}
	}
}

func TestAGracefulRestartOfTheOnlyProviderLosesNoCall(t *testing.T) {
	bubble(t, setup{settings: exhook.Settings{Retries: 1}}, func(t *testing.T, r *rig, p *provider) {
		p.answers(after(time.Millisecond, "", nil))
		r.mustLoad(node1)
		stop := make(chan struct{})
		var calling sync.WaitGroup
		for i := range 4 {
			calling.Go(func() {
				for {
					select {
					case <-stop:
						return
					default:
					}
					if _, err := r.call(hook.ClientConnected, fmt.Sprint(i), ""); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		time.Sleep(100 * time.Millisecond)
		p.mu.Lock()
		server, served := p.server, p.served
		p.mu.Unlock()
		server.GracefulStop()
		<-served
		p.forget()
		p.start()
		time.Sleep(time.Second)
		if n := len(p.got()); n < 50 {
			t.Errorf("%d calls after the restart", n)
		}
		close(stop)
		calling.Wait()
	}, "client.connected")
}

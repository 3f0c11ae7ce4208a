package exhook_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

// ignore is the response IGNORE.
const ignore = "\x08\x01"

// scripted runs a provider of message.publish whose frames the test writes. It answers OnProviderLoaded itself, and passes
// other calls to respond.
func scripted(t *testing.T, in network, addr string, respond func(w *wire, id uint32)) {
	l, err := in.listen(addr)
	if err != nil {
		t.Fatal(err)
	}
	odd(t, l, func(nc net.Conn) {
		io.CopyN(io.Discard, nc, int64(len(http2.ClientPreface)))
		fr, w := http2.NewFramer(nc, nc), newWire()
		fr.WriteSettings()
		for {
			f, err := fr.ReadFrame()
			if err != nil {
				return
			}
			data, is := f.(*http2.DataFrame)
			switch {
			case !is:
				continue
			case bytes.HasSuffix(data.Data(), loadedRequest(node1)):
				w.reply(data.StreamID, hook.AppendLoaded(nil, specs("message.publish")))
			default:
				respond(w, data.StreamID)
			}
			nc.Write(w.take())
		}
	})
}

func TestTheOnlyProviderLosesNoCallIfItLimitsTheCallsOfAConnection(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		const calls, lastID = 50, 21 // ten calls after OnProviderLoaded
		var handled atomic.Int64
		scripted(t, in, "nginx", func(w *wire, id uint32) {
			if id == lastID {
				w.fr.WriteGoAway(lastID, http2.ErrCodeNo, nil)
			}
			if id <= lastID {
				handled.Add(1)
				w.reply(id, []byte(ignore))
			}
		})
		r := aRigAt(t, setup{in: in}, "nginx")
		r.mustLoad(node1)
		began := time.Now()
		for range 4 {
			var calling sync.WaitGroup
			for i := range calls {
				calling.Go(func() {
					if _, err := r.call(hook.MessagePublish, fmt.Sprint(i), "t"); err != nil {
						t.Error(err)
					}
				})
			}
			calling.Wait()
		}
		between(t, "all were answered", time.Since(began), 0, 0)
		if n := handled.Load(); n != 4*calls {
			t.Errorf("%d calls were handled, want %d", n, 4*calls)
		}
		synctest.Wait()
		if log := r.log.String(); strings.Contains(log, "lost the connection") || strings.Count(log, "connected to a hook server") != 1 {
			t.Error("the new connections were logged")
		}
	})
}

func TestAProviderThatEndsEveryConnectionAtOnceIsNotDialledInALoop(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		l, _ := in.listen("closing")
		var connections atomic.Int64
		odd(t, l, func(nc net.Conn) {
			connections.Add(1)
			fr := http2.NewFramer(nc, nc)
			fr.WriteSettings()
			fr.WriteGoAway(0, http2.ErrCodeNo, nil)
			io.Copy(io.Discard, nc)
		})
		aRigAt(t, setup{in: in}, "closing")
		time.Sleep(10 * time.Second)
		if n := connections.Load(); n > 30 {
			t.Errorf("%d connections in 10 s", n)
		}
	})
}

func TestACallEndsIfNoConnectionEverProcessesIt(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		scripted(t, in, "closing", func(w *wire, _ uint32) { w.fr.WriteGoAway(1, http2.ErrCodeNo, nil) })
		r := aRigAt(t, setup{in: in}, "closing")
		r.mustLoad(node1)
		_, err := r.call(hook.MessagePublish, "c", "t")
		wantCode(t, err, codes.Unavailable)
	})
}

func TestTheOnlyProviderGetsARefusedMessageOnceMore(t *testing.T) {
	for refusals, want := range map[int]codes.Code{1: codes.OK, 2: codes.Unavailable} {
		simulate(t, func(t *testing.T, in *pipes) {
			scripted(t, in, "refusing", func(w *wire, id uint32) {
				if refusals--; refusals >= 0 {
					w.fr.WriteRSTStream(id, http2.ErrCodeRefusedStream)
					return
				}
				w.reply(id, []byte(ignore))
			})
			r := aRigAt(t, setup{in: in}, "refusing")
			r.mustLoad(node1)
			_, err := r.call(hook.MessagePublish, "c", "t")
			wantCode(t, err, want)
		})
	}
}

func TestUnlimitedRetriesOfferARefusedCallToEachServerOnce(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		var refusals atomic.Int32
		servers := []string{"a", "b", "c", "d"}
		for _, name := range servers {
			scripted(t, in, name, func(w *wire, id uint32) {
				refusals.Add(1)
				w.fr.WriteRSTStream(id, http2.ErrCodeRefusedStream)
			})
		}
		r := aRigAt(t, setup{in: in, settings: exhook.Settings{Retries: math.MaxInt}}, servers...)
		r.mustLoad(node1)
		_, err := r.invoke("/billing.Accounts/Charge", []byte("request"))
		wantCode(t, err, codes.Unavailable)
		if got := int(refusals.Load()); got != len(servers) {
			t.Errorf("the call was sent %d times to %d servers", got, len(servers))
		}
	})
}

func TestAMessageGoesToAnotherProviderOnlyIfItWasNotProcessed(t *testing.T) {
	goAway := func(w *wire) { w.fr.WriteGoAway(1<<31-1, http2.ErrCodeNo, nil) }
	cancelled := func(w *wire, id uint32) {
		w.headers(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "1")
	}
	abandon := func(w *wire, id uint32) {
		goAway(w)
		cancelled(w, id)
	}
	for name, c := range map[string]struct {
		respond               func(w *wire, id uint32)
		retryCancelled, again bool
	}{
		"REFUSED_STREAM":             {func(w *wire, id uint32) { w.fr.WriteRSTStream(id, http2.ErrCodeRefusedStream) }, false, true},
		"above the last stream id":   {func(w *wire, id uint32) { w.fr.WriteGoAway(id-2, http2.ErrCodeNo, nil) }, false, true},
		"CANCELLED after GOAWAY":     {abandon, true, true},
		"the same, with the key off": {abandon, false, false},
		"CANCELLED without GOAWAY":   {cancelled, true, false},
		"CANCELLED after a response header": {func(w *wire, id uint32) {
			goAway(w)
			w.headers(id, false, ":status", "200", "content-type", "application/grpc")
			w.headers(id, true, "grpc-status", "1")
		}, true, false},
		"UNAVAILABLE after GOAWAY": {func(w *wire, id uint32) {
			goAway(w)
			w.headers(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "14")
		}, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				scripted(t, in, "first", c.respond)
				other := aProviderIn(t, in, "other", "message.publish")
				r := aRigAt(t, setup{in: in, settings: exhook.Settings{Hooks: &exhook.Hooks{RetryCancelled: c.retryCancelled}}})
				r.pool.Update([]balancer.Endpoint{{Addr: "first"}, {Addr: other.addr, Backup: true}})
				time.Sleep(time.Second)
				r.mustLoad(node1)
				_, err := r.call(hook.MessagePublish, "c", "t")
				if n := len(other.got()); (err == nil) != c.again || (n == 1) != c.again {
					t.Errorf("the other provider got %d calls, and the client %v", n, err)
				}
			})
		})
	}
}

// Only for hooks does retry_cancelled accept the risk that a handler has seen the call.
func TestAnAbandonedCallThatIsNotAHookIsNotSentAgain(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		scripted(t, in, "first", func(w *wire, id uint32) {
			w.fr.WriteGoAway(1<<31-1, http2.ErrCodeNo, nil)
			w.headers(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "1")
		})
		other := aProviderIn(t, in, "other", "message.publish")
		r := aRigAt(t, setup{in: in, settings: exhook.Settings{Hooks: &exhook.Hooks{RetryCancelled: true}}})
		r.pool.Update([]balancer.Endpoint{{Addr: "first"}, {Addr: other.addr, Backup: true}})
		time.Sleep(time.Second)
		r.mustLoad(node1)
		_, err := r.invoke("/billing.Accounts/Charge", []byte("request"))
		if got := other.got(); len(got) > 0 {
			t.Errorf("calls at the other provider = %v, want none", got)
		}
		wantCode(t, err, codes.Canceled)
	})
}

// When the grace period ends, grpc-go closes the connection without a status.
func TestAMessageThatIsCutOffAtTheEndOfAGracePeriodIsNotSentAgain(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := aProviderIn(t, in, "a", "message.publish"), aProviderIn(t, in, "b", "message.publish")
		a.answers(hang)
		r := aRigAt(t, setup{in: in, settings: exhook.Settings{Retries: 1, Hooks: &exhook.Hooks{RetryCancelled: true}}})
		r.pool.Update([]balancer.Endpoint{{Addr: a.addr}, {Addr: b.addr, Backup: true}})
		time.Sleep(time.Second)
		r.mustLoad(node1)
		time.AfterFunc(time.Second, a.server.GracefulStop)
		time.AfterFunc(2*time.Second, a.server.Stop)
		_, err := r.call(hook.MessagePublish, "c", "t")
		if wantCode(t, err, codes.Unavailable); len(a.got()) != 1 || len(b.got()) != 0 {
			t.Errorf("%d calls at a, %d at b", len(a.got()), len(b.got()))
		}
	})
}

func TestAProviderThatIsBackGetsCallsWithinASecondIfNoOtherCanTakeThem(t *testing.T) {
	for name, c := range map[string]struct {
		otherHook string
		drained   bool
	}{
		"it is the only one":         {},
		"the other has another hook": {otherHook: "client.connected"},
		"the other is drained":       {otherHook: "client.authenticate", drained: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := setup{pool: balancer.Options{MaxFails: 3}}
			bubble(t, s, func(t *testing.T, r *rig, p *provider) {
				if c.otherHook != "" {
					r.endpoints(p.addr, aProviderIn(t, r.net, "other", c.otherHook).addr)
					r.pool.SetDrains(func(addr, _, _ string) (string, bool) { return "test", c.drained && addr == "other" })
					time.Sleep(time.Second)
				}
				r.mustLoad(node1)
				for range 3 {
					p.kill()
					time.Sleep(35 * time.Second)
					p.start()
					time.Sleep(900 * time.Millisecond)
					began := time.Now()
					r.mustCall(hook.ClientAuthenticate, "c", "")
					between(t, "answered", time.Since(began), 0, 0)
				}
			}, "client.authenticate")
		})
	}
}

// The connection to a proxy stays open while the provider behind it is away.
func TestTheOnlyProviderBehindAProxyGetsCallsWithinASecondOfItsReturn(t *testing.T) {
	s := setup{settings: exhook.Settings{Hooks: &exhook.Hooks{Configured: specs("client.authenticate")}}}
	bubble(t, s, func(t *testing.T, r *rig, p *provider) {
		p.answers(badGateway)
		r.mustLoad(node1)
		time.Sleep(35 * time.Second)
		p.answers(nil)
		time.Sleep(900 * time.Millisecond)
		began := time.Now()
		r.mustCall(hook.ClientAuthenticate, "c", "")
		between(t, "answered", time.Since(began), 0, 0)
	}, "client.authenticate")
}

func TestEveryCallHasTheAuthorityOfItsEndpoint(t *testing.T) {
	hooks := &exhook.Hooks{EarlyAck: []hook.Hook{hook.ClientConnected}}
	bubble(t, setup{settings: exhook.Settings{Hooks: hooks}}, func(t *testing.T, r *rig, p *provider) {
		authorities := make(chan string, 16)
		p.answers(func(ctx context.Context, _ received, _ []byte) ([]byte, error) {
			authorities <- metadata.ValueFromIncomingContext(ctx, ":authority")[0]
			return nil, nil
		})
		callsHave := func(want string) {
			t.Helper()
			r.mustCall(hook.ClientAuthenticate, "c", "")
			r.mustCall(hook.ClientConnected, "c", "")
			r.invoke("/other.Service/Method", []byte("request"))
			for range 4 { // with OnProviderLoaded
				if got := <-authorities; got != want {
					t.Errorf(":authority is %q, want %q", got, want)
				}
			}
		}
		r.mustLoad(node1)
		callsHave(p.addr)
		r.configure(exhook.Settings{Dial: r.dialProvider, Hooks: hooks, Authority: func(string) string { return "hooks.example.com" }})
		time.Sleep(time.Second)
		callsHave("hooks.example.com")
	}, "client.authenticate", "client.connected")
}

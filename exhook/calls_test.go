package exhook_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestOneClientsHooksGoToOneProviderInOrder(t *testing.T) {
	hooks := []string{"client.connected", "client.authenticate", "message.publish"}
	a, b, c := aProvider(t, hooks...), aProvider(t, hooks...), aProvider(t, hooks...)
	r := aRig(t, setup{}, a, b, c)
	r.mustLoad(node1)
	r.loaded(a, b, c)
	var clients sync.WaitGroup
	for i := range 60 { // The hash depends on the ports. With 20 clients, one run in a thousand leaves a provider without any.
		clients.Go(func() {
			client := fmt.Sprint("client", i)
			for n := range 10 {
				if _, err := r.call(hook.ClientAuthenticate, client, ""); err != nil {
					t.Error(err)
				}
				if _, err := r.call(hook.MessagePublish, client, fmt.Sprint(n)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	clients.Wait()
	seen := map[string]string{}
	next := map[string]int{}
	for _, p := range []*provider{a, b, c} {
		if len(p.got()) == 0 {
			t.Errorf("%s got nothing", p.addr)
		}
		for _, h := range p.got() {
			if at := seen[h.client]; at != "" && at != p.addr {
				t.Fatalf("%s is at %s and %s", h.client, at, p.addr)
			}
			seen[h.client] = p.addr
			if h.hook == hook.MessagePublish {
				if h.topic != fmt.Sprint(next[h.client]) {
					t.Fatalf("%s: message %s, want %d", h.client, h.topic, next[h.client])
				}
				next[h.client]++
			}
		}
	}
}

func TestCallsGoToThoseThatRegisteredThemAndOthersGetTheNeutralAnswer(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "message.publish a/#", "client.connected")
		b := in.provider(t, "message.publish b/+", "client.authenticate")
		r := aRig(t, setup{}, a, b)
		r.mustLoad(node1)
		for i := range 20 {
			client := fmt.Sprint("c", i)
			r.mustCall(hook.MessagePublish, client, "a/x/y")
			r.mustCall(hook.MessagePublish, client, "b/x")
			r.mustCall(hook.ClientConnected, client, "")
			r.mustCall(hook.ClientAuthenticate, client, "")
			if reply := r.mustCall(hook.MessagePublish, client, "b/x/y"); string(reply) != "\x08\x01" {
				t.Fatalf("a message that nobody wants: %x", reply)
			}
			if reply := r.mustCall(hook.SessionCreated, client, ""); len(reply) != 0 {
				t.Fatalf("a hook that nobody wants: %x", reply)
			}
		}
		if n := len(a.got(hook.MessagePublish, hook.ClientConnected)); n != 40 || len(a.got()) != 40 {
			t.Errorf("a got %d of %d calls", n, len(a.got()))
		}
		if n := len(b.got(hook.MessagePublish, hook.ClientAuthenticate)); n != 40 || len(b.got()) != 40 {
			t.Errorf("b got %d of %d calls", n, len(b.got()))
		}
	})
}

func TestOtherCallsAreBalancedByMetadata(t *testing.T) {
	for _, general := range []bool{true, false} {
		t.Run(fmt.Sprint("general=", general), func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				a, b := in.provider(t), in.provider(t)
				r := aRig(t, setup{general: general, settings: exhook.Settings{HashHeader: "x-user"}}, a, b)
				r.connected(a, b)
				for i := range 40 {
					ctx := metadata.AppendToOutgoingContext(t.Context(), "x-user", fmt.Sprint("user", i%10))
					ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
					q, reply := fmt.Appendf(nil, "user%d", i%10), []byte(nil)
					if err := r.conn.Invoke(ctx, "/some.Service/Do", &q, &reply); err != nil || string(reply) != string(q) {
						t.Fatalf("%q, %v", reply, err)
					}
					cancel()
				}
				if na, nb := len(a.got()), len(b.got()); na+nb != 40 || na%4 != 0 || na == 0 || nb == 0 {
					t.Errorf("%d and %d calls", na, nb)
				}
			})
		})
	}
}

// connected waits until a status shows that those providers are.
func (r *rig) connected(providers ...*provider) {
	r.t.Helper()
	testwait.Until(r.t, "connected", func() bool {
		for _, p := range providers {
			if !r.status(p.addr).Connected {
				return false
			}
		}
		return true
	})
}

func TestAnRPCThatOnlyANewerEMQXHasIsForwarded(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{}, a)
		reply, err := r.invoke("/emqx.exhook.v3.HookProvider/OnSomethingNew", []byte("x"))
		if err != nil || string(reply) != "x" {
			t.Fatal(reply, err)
		}
	})
}

func TestHookCallsAreSpreadByThePolicyOfThePool(t *testing.T) {
	for _, policy := range []balancer.Policy{balancer.RoundRobin, balancer.LeastConn, balancer.RandomTwo} {
		t.Run(string(policy), func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				a, b := in.provider(t, "client.connected"), in.provider(t, "client.connected")
				r := aRig(t, setup{pool: balancer.Options{Policy: policy}}, a, b)
				r.mustLoad(node1)
				r.loaded(a, b)
				for range 60 {
					r.mustCall(hook.ClientConnected, "c", "")
				}
				na, nb := len(a.got()), len(b.got())
				if na+nb != 60 || na < 5 || nb < 5 || policy == balancer.RoundRobin && na != nb {
					t.Errorf("%d and %d calls", na, nb)
				}
				if s := r.pool.Status().Endpoints[0]; s.Connections != 0 || s.RetriesTotal != 0 {
					t.Errorf("%+v", s)
				}
			})
		})
	}
}

func TestCompressedAndMalformedRequestsAreRefused(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		q, reply := request(hook.ClientConnected, strings.Repeat("c", 500), "", node1), []byte(nil)
		path := hook.Method{Version: hook.V2, Hook: hook.ClientConnected}.Path()
		err := r.conn.Invoke(t.Context(), path, &q, &reply, grpc.UseCompressor(gzip.Name))
		wantCode(t, err, codes.Unimplemented)
		_, err = r.invoke(path, []byte("\xff\xff"))
		wantCode(t, err, codes.InvalidArgument)
		_, err = r.invoke(hook.Method{Version: hook.V2, Hook: hook.ProviderLoaded}.Path(), []byte("\xff\xff"))
		wantCode(t, err, codes.InvalidArgument)
		if len(a.got()) != 0 {
			t.Error("the provider got", a.got())
		}
	})
}

func TestDrainEndsWhenNothingIsUnderWay(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		free := make(chan struct{})
		a.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook != hook.ProviderLoaded {
				<-free
			}
			return nil, nil
		})
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		answered := make(chan error)
		go func() {
			_, err := r.call(hook.ClientConnected, "c", "")
			answered <- err
		}()
		testwait.Until(t, "in flight", func() bool { return len(a.got()) == 1 })
		short, cancel := context.WithCancel(t.Context())
		cancel()
		if err := r.u.Drain(short); err == nil {
			t.Error("drained with a call under way")
		}
		drained := make(chan error)
		go func() { drained <- r.u.Drain(t.Context()) }()
		close(free)
		if err := <-answered; err != nil {
			t.Error(err)
		}
		if err := <-drained; err != nil {
			t.Error(err)
		}
		testwait.Until(t, "disconnected", func() bool { return !r.status(a.addr).Connected })
	})
}

func TestStatsCountCallsByMethodAndCode(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		a.slowAt(hook.ClientConnected, time.Millisecond)
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		for range 3 {
			r.mustCall(hook.ClientConnected, "c", "")
		}
		r.invoke("/some.Service/Do", nil)
		count := map[string]uint64{}
		testwait.Until(t, "all counted", func() bool {
			for _, c := range r.u.Stats().Calls {
				count[c.Method+" "+c.Code.String()] = c.Count
				if last := c.Buckets[10]; last != c.Count {
					t.Errorf("%d in the last bucket of %+v", last, c)
				}
			}
			return count["OnClientConnected OK"] == 3 && count["OnProviderLoaded OK"] == 1 && count["other OK"] == 1
		})
		testwait.Until(t, "the provider's counts", func() bool {
			s := r.status(a.addr)
			return s.Calls == 4 && s.InFlight == 0 && s.Seconds > 0 && s.Hooks[0] == "emqx.exhook.v2 client.connected"
		})
	})
}

func TestNothingOfARequestIsLogged(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.authenticate")
		a.answers(func(_ context.Context, h received, q []byte) ([]byte, error) {
			if h.hook == hook.ProviderLoaded {
				return nil, nil
			}
			return nil, grpcstatus.Error(codes.Unavailable, string(q))
		})
		r := aRig(t, setup{pool: balancer.Options{MaxFails: 1}}, a)
		r.mustLoad(node1)
		for range 5 {
			r.call(hook.ClientAuthenticate, "client-id", "")
		}
		r.stop()
		for _, text := range []string{r.log.String(), fmt.Sprintf("%+v %+v", r.u.Status(), r.pool.Status())} {
			if strings.Contains(text, "client-id") || strings.Contains(text, "secret") {
				t.Error(text)
			}
		}
	})
}

func TestTheEndDoesNotWaitForCallsAtAnEndpointThatWasRemoved(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t)
		a.answers(hang)
		r := aRig(t, setup{general: true, pool: balancer.Options{Policy: balancer.RoundRobin}}, a)
		testwait.Until(t, "connected", func() bool { return r.status(a.addr).Connected })
		ctx, cancel := context.WithCancel(t.Context()) // no deadline
		failed := make(chan error, 1)
		go func() {
			in, out := []byte("x"), []byte(nil)
			failed <- r.conn.Invoke(ctx, "/a.Service/Hang", &in, &out)
		}()
		defer cancel()
		testwait.Until(t, "at the provider", func() bool { return len(a.got()) == 1 })
		r.endpoints()
		testwait.Until(t, "removed", func() bool { return len(r.u.Status().Providers) == 0 })
		ended := make(chan struct{})
		go func() { defer close(ended); r.stop() }()
		select {
		case <-ended:
		case <-time.After(10 * time.Second):
			t.Error("Run does not return")
			cancel()
			<-ended
		}
		wantCode(t, <-failed, codes.Unavailable)
	})
}

func TestACallGoesToAProviderThatHasItsService(t *testing.T) {
	const exproto = "/emqx.exproto.v1.ConnectionUnaryHandler/"
	for name, s := range map[string]setup{"with hooks": {}, "without": {general: true, pool: balancer.Options{Policy: balancer.RoundRobin}}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				hooks, proto := in.provider(t, "client.connected"), in.provider(t)
				for p, service := range map[*provider]string{hooks: "/emqx.exhook.", proto: exproto} {
					p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
						if !strings.HasPrefix(h.path, service) {
							return nil, grpcstatus.Error(codes.Unimplemented, "unknown service")
						}
						return nil, nil
					})
				}
				r := aRig(t, s, hooks, proto)
				if !s.general {
					r.mustLoad(node1)
				}
				for i := range 20 {
					if reply, err := r.invoke(exproto+"OnReceivedBytes", []byte("x")); err != nil || string(reply) != "x" {
						t.Fatal(i, string(reply), err)
					}
					if !s.general {
						r.mustCall(hook.ClientConnected, fmt.Sprint(i), "")
					}
				}
				_, err := r.invoke("/no.such/Service", nil)
				wantCode(t, err, codes.Unimplemented)
				_, err = r.invoke("/no.such/Service", nil)
				wantCode(t, err, codes.Unimplemented)

				t.Log("while the one that has it is away, the other does not get its calls")
				proto.kill()
				_, err = r.invoke(exproto+"OnReceivedBytes", []byte("x"))
				wantCode(t, err, codes.Unavailable)
				proto.start()
				testwait.Until(t, "served again", func() bool {
					_, err := r.invoke(exproto+"OnReceivedBytes", []byte("x"))
					return err == nil
				})
			})
		})
	}
}

package exhook_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

func TestCallsWhoseAnswerMattersOutlastAShortOutage(t *testing.T) {
	outages := map[string]func(r *rig, p *provider) (end func()){
		"the provider stops": func(_ *rig, p *provider) func() {
			p.kill()
			return p.start
		},
		"discovery finds no provider": func(r *rig, p *provider) func() {
			r.endpoints()
			return func() { r.endpoints(p.addr) }
		},
	}
	for name, begin := range outages {
		for _, h := range []hook.Hook{hook.ClientAuthenticate, hook.ClientAuthorize, hook.MessagePublish} {
			t.Run(name+"/"+h.String(), func(t *testing.T) {
				bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
					r.mustLoad(node1)
					time.Sleep(time.Minute)
					time.AfterFunc(3*time.Second, begin(r, p))
					time.Sleep(200 * time.Millisecond)
					r.mustCall(h, "c", "t")
					if got := p.got(h); len(got) != 1 {
						t.Errorf("the provider got %v", got)
					}
				}, h.String())
			})
		}
	}
}

func TestCallsWaitUntilTheirDeadlineOnlyInTheFirst30SecondsOfAnOutage(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		p.kill()
		time.Sleep(24 * time.Second)
		began := time.Now()
		_, err := r.call(hook.ClientAuthorize, "c", "t")
		wantCode(t, err, codes.Unavailable)
		between(t, "early in the outage", time.Since(began), 4700*time.Millisecond, 4900*time.Millisecond)
		time.Sleep(2 * time.Second)
		began = time.Now()
		_, err = r.call(hook.ClientAuthorize, "c", "t")
		wantCode(t, err, codes.Unavailable)
		between(t, "later", time.Since(began), 0, 20*time.Millisecond)
	}, "client.authorize")
}

// Each provider stops while it has the call, so the call meets more broken connections than it has retries.
func TestAnAuthorizationInFlightOutlastsTheLossOfAllProviders(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		var all []*provider
		for _, name := range []string{"a", "b", "c"} {
			p := aProviderIn(t, in, name, "client.authorize")
			p.answers(func(ctx context.Context, h received, request []byte) ([]byte, error) {
				if h.hook == hook.ProviderLoaded {
					return nil, nil
				}
				go p.kill()
				return hang(ctx, h, request)
			})
			all = append(all, p)
		}
		r := aRig(t, setup{settings: exhook.Settings{Retries: 1}}, all...)
		r.mustLoad(node1)
		time.AfterFunc(2*time.Second, func() {
			all[0].answers(nil)
			all[0].start()
		})
		r.mustCall(hook.ClientAuthorize, "c", "t")
	})
}

func TestARequestThatCrashesProvidersIsGivenUp(t *testing.T) {
	bubble(t, setup{settings: exhook.Settings{Retries: 1}}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		p.answers(func(ctx context.Context, h received, request []byte) ([]byte, error) {
			if h.hook == hook.ProviderLoaded {
				return nil, nil
			}
			go func() {
				p.kill()
				p.start()
			}()
			return hang(ctx, h, request)
		})
		_, err := r.invokeIn(time.Minute, hook.Method{Version: hook.V2, Hook: hook.ClientAuthorize}.Path(), request(hook.ClientAuthorize, "c", "t", node1))
		wantCode(t, err, codes.Unavailable)
		synctest.Wait()
		if got := len(p.got(hook.ClientAuthorize)); got != 4 {
			t.Errorf("the provider got the call %d times, want 4", got)
		}
	}, "client.authorize")
}

// badGateway answers like a proxy whose provider is away.
func badGateway(context.Context, received, []byte) ([]byte, error) {
	return nil, grpcstatus.Error(codes.Unavailable, "bad gateway")
}

func TestAuthorizationsOutlastAnOutageBehindProxies(t *testing.T) {
	for count := 1; count <= 3; count++ {
		for back := range count {
			t.Run(fmt.Sprintf("provider %d of %d returns", back+1, count), func(t *testing.T) {
				simulate(t, func(t *testing.T, in *pipes) {
					var all []*provider
					for i := range count {
						all = append(all, aProviderIn(t, in, fmt.Sprint("p", i), "client.authorize"))
					}
					r := aRig(t, setup{settings: exhook.Settings{Retries: 1}}, all...)
					r.mustLoad(node1)
					time.Sleep(time.Minute)
					for _, p := range all {
						p.answers(badGateway)
					}
					time.AfterFunc(3*time.Second, func() { all[back].answers(nil) })
					const calls = 20
					results := make(chan error, calls)
					for range calls {
						go func() {
							_, err := r.call(hook.ClientAuthorize, "c", "t")
							results <- err
						}()
						time.Sleep(100 * time.Millisecond)
					}
					for range calls {
						wantCode(t, <-results, codes.OK)
					}
				})
			})
		}
	}
}

func TestOnlyTheMessageThatFindsAnOutageBehindAProxyFails(t *testing.T) {
	bubble(t, setup{settings: exhook.Settings{Retries: 1}}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		time.Sleep(time.Minute)
		p.answers(badGateway)
		time.AfterFunc(3*time.Second, func() { p.answers(nil) })
		_, err := r.call(hook.MessagePublish, "c", "t")
		wantCode(t, err, codes.Unavailable)
		r.mustCall(hook.MessagePublish, "c", "t")
		if got := p.got(hook.MessagePublish); len(got) != 2 {
			t.Errorf("the provider got %v, want each message once", got)
		}
	}, "message.publish")
}

func TestCallsStopWaitingForAProviderBehindAProxyAfter30Seconds(t *testing.T) {
	bubble(t, setup{settings: exhook.Settings{Retries: 1}}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		p.answers(badGateway)
		for _, want := range []time.Duration{4750 * time.Millisecond, 0} {
			began := time.Now()
			_, err := r.call(hook.ClientAuthorize, "c", "t")
			wantCode(t, err, codes.Unavailable)
			between(t, "failed", time.Since(began), want-50*time.Millisecond, want+150*time.Millisecond)
			time.Sleep(30 * time.Second)
		}
	}, "client.authorize")
}

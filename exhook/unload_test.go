package exhook_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

func (r *rig) mustUnload(node string) {
	r.t.Helper()
	if _, err := r.invoke(hook.Method{Version: hook.V2, Hook: hook.ProviderUnloaded}.Path(), request(hook.ProviderUnloaded, "", "", node)); err != nil {
		r.t.Fatal(err)
	}
}

// slowAt makes a provider take this long for a hook. It returns a function that lists the calls in the order of their ends.
func (p *provider) slowAt(slow hook.Hook, d time.Duration) func() []hook.Hook {
	var mu sync.Mutex
	var finished []hook.Hook
	p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
		if h.hook == slow {
			time.Sleep(d)
		}
		mu.Lock()
		defer mu.Unlock()
		finished = append(finished, h.hook)
		return nil, nil
	})
	return func() []hook.Hook {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(finished)
	}
}

func TestOnProviderUnloadedIsAnsweredBeforeProvidersRespond(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		finished := p.slowAt(hook.ProviderUnloaded, 2*time.Second)
		began := time.Now()
		r.mustUnload(node1)
		between(t, "answered", time.Since(began), 0, time.Millisecond)
		if err := r.u.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := finished(); !slices.Equal(got, []hook.Hook{hook.ProviderUnloaded}) {
			t.Errorf("when the upstream was drained, the provider had finished %v", got)
		}
	}, "client.authenticate")
}

// A node that joins a cluster sends Loaded, Unloaded and Loaded within a few seconds.
func TestLoadsAndUnloadsOfANodeDoNotOvertakeEachOther(t *testing.T) {
	for _, slow := range []hook.Hook{hook.ProviderLoaded, hook.ProviderUnloaded} {
		for _, restartedAs := range []hook.Version{hook.V2, hook.V3} {
			t.Run(slow.String()+"/"+restartedAs.String(), func(t *testing.T) {
				s := setup{settings: withHooks("client.authenticate")}
				bubble(t, s, func(t *testing.T, r *rig, p *provider) {
					finished := p.slowAt(slow, 3*time.Second)
					r.mustLoad(node1)
					r.mustUnload(node1)
					if _, err := r.load(restartedAs, node1); err != nil {
						t.Fatal(err)
					}
					time.Sleep(20 * time.Second)
					want := []hook.Hook{hook.ProviderLoaded, hook.ProviderUnloaded, hook.ProviderLoaded}
					if got := finished(); !slices.Equal(got, want) {
						t.Errorf("the provider finished %v, want %v", got, want)
					}
				}, "client.authenticate")
			})
		}
	}
}

func TestOnProviderUnloadedWaitsForAProviderThatReconnects(t *testing.T) {
	for away, want := range map[time.Duration]int{time.Second: 1, time.Minute: 0} {
		bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
			r.mustLoad(node1)
			p.kill()
			synctest.Wait()
			r.mustUnload(node1)
			time.Sleep(away)
			p.start()
			time.Sleep(time.Minute)
			if got := p.got(hook.ProviderUnloaded); len(got) != want {
				t.Errorf("after %v away the provider got %v, want %d", away, got, want)
			}
		}, "client.authenticate")
	}
}

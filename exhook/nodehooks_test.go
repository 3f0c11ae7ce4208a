package exhook_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// node returns the status of an EMQX node.
func (r *rig) node(name string) exhook.NodeStatus {
	for _, n := range r.u.Status().Nodes {
		if n.Node == name {
			return n
		}
	}
	return exhook.NodeStatus{}
}

// awaitHooks waits until the status has this state for a node, and a reason with these words.
func (r *rig) awaitHooks(name string, want exhook.NodeHooks, words string) {
	r.t.Helper()
	testwait.Until(r.t, name+"'s hooks are "+string(want)+": "+words, func() bool {
		n := r.node(name)
		return n.Hooks == want && strings.Contains(n.Reason, words)
	})
}

const withoutHooks = "an EMQX node runs without its hooks"

func TestANodeThatLoadsWhileNoProviderIsThereIsReportedUntilItHasItsHooks(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		p.kill()
		for range 2 { // EMQX asks again after auto_reconnect
			_, err := r.load(hook.V2, node1)
			wantCode(t, err, codes.Unavailable)
			r.awaitHooks(node1, exhook.HooksMissing, "no hook server answered")
		}
		synctest.Wait()
		if log := r.log.String(); strings.Count(log, withoutHooks) != 1 || !strings.Contains(log, "level=ERROR") {
			t.Errorf("not one error:\n%s", log)
		}
		p.start()
		r.loaded(p)
		r.awaitHooks(node1, exhook.HooksMissing, "") // EMQX does not know that a provider is there now
		r.mustLoad(node1)
		r.awaitHooks(node1, exhook.HooksUnconfirmed, "")
		r.mustCall(hook.ClientConnected, "c", "")
		r.awaitHooks(node1, exhook.HooksLoaded, "")
		synctest.Wait()
		if log := r.log.String(); !strings.Contains(log, "an EMQX node has loaded its hooks") {
			t.Errorf("the end is not in the log:\n%s", log)
		}
	}, "client.connected")
}

func TestANodeWhoseConnectionIsLostBeforeTheAnswerIsReported(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		p.answers(func(ctx context.Context, _ received, _ []byte) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		conn, ctx := r.dial(), t.Context()
		go func() {
			time.Sleep(500 * time.Millisecond)
			conn.Close()
		}()
		request, reply := loadedRequest(node1), []byte(nil)
		if err := conn.Invoke(ctx, hook.Method{Version: hook.V2, Hook: hook.ProviderLoaded}.Path(), &request, &reply); err == nil {
			t.Error("answered")
		}
		r.awaitHooks(node1, exhook.HooksMissing, "connection was lost")
	}, "client.connected")
}

// Run has a goroutine of its own, which a busy host may start after the first call has arrived.
func TestANodeThatUnloadsItsHooksBeforeTheUpstreamRunsIsReported(t *testing.T) {
	bubble(t, setup{runDelay: time.Second}, func(t *testing.T, r *rig, _ *provider) {
		r.mustCall(hook.ProviderUnloaded, "", "")
		r.awaitHooks(node1, exhook.HooksMissing, "")
		r.mustLoad(node1)
		r.mustCall(hook.ClientConnected, "c", "")
		r.awaitHooks(node1, exhook.HooksLoaded, "")
	}, "client.connected")
}

// EMQX closes its connections if the response came too late.
func TestANodeThatClosesItsConnectionRightAfterTheAnswerIsReported(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		for node, stays := range map[string]time.Duration{node1: time.Second, node2: time.Minute} {
			conn := r.dial()
			request, reply := loadedRequest(node), []byte(nil)
			if err := conn.Invoke(t.Context(), hook.Method{Version: hook.V2, Hook: hook.ProviderLoaded}.Path(), &request, &reply); err != nil {
				t.Fatal(err)
			}
			time.Sleep(stays)
			conn.Close()
		}
		r.awaitHooks(node1, exhook.HooksMissing, "closed the connection")
		time.Sleep(time.Minute)
		r.awaitHooks(node2, exhook.HooksUnconfirmed, "")
		t.Log("a call shows that it was wrong")
		r.mustCall(hook.ClientConnected, "c", "")
		r.awaitHooks(node1, exhook.HooksLoaded, "")
	}, "client.connected")
}

func TestANodeThatGetsNoHooksIsReported(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.conected")
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		r.awaitHooks(node1, exhook.HooksMissing, "no hook server registers a hook")
	})
}

func TestANodeWhoseVersionNoProviderServesIsReported(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		p.answers(func(context.Context, received, []byte) ([]byte, error) {
			return nil, grpcstatus.Error(codes.Unimplemented, "unknown service")
		})
		_, err := r.load(hook.V3, node1)
		wantCode(t, err, codes.Unavailable)
		r.awaitHooks(node1, exhook.HooksMissing, "no provider serves emqx.exhook.v3")
	})
}

func TestANodeThatLoadsBeforeAllProvidersHaveNamedTheirHooksIsReported(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.connected")
		b.kill()
		r := aRig(t, setup{}, a, b)
		r.mustLoad(node1)
		r.awaitHooks(node1, exhook.HooksPartial, b.addr)
		testwait.Until(t, "a warning", func() bool { return strings.Contains(r.log.String(), "before all hook servers have registered theirs") })
		b.start()
		r.awaitHooks(node1, exhook.HooksUnconfirmed, "")
	})
}

func TestARestartDoesNotForgetWhichNodesRunWithoutHooks(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		s := setup{in: in, settings: exhook.Settings{Hooks: &exhook.Hooks{StateFile: filepath.Join(t.TempDir(), "exhook.json")}}}
		r := aRigAt(t, s, nobody)
		_, err := r.invokeIn(3*time.Second, hook.Method{Version: hook.V2, Hook: hook.ProviderLoaded}.Path(), loadedRequest(node1))
		wantCode(t, err, codes.Unavailable)
		r.awaitHooks(node1, exhook.HooksMissing, "")
		r.stop()
		r = aRigAt(t, s, nobody)
		r.awaitHooks(node1, exhook.HooksMissing, "no hook server answered")
	})
}

func TestANodeWithoutHooksThatIsSilentForADayIsForgotten(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		p.kill()
		_, err := r.load(hook.V2, node1)
		wantCode(t, err, codes.Unavailable)
		r.awaitHooks(node1, exhook.HooksMissing, "")
		r.loop.suspend(24*time.Hour - time.Minute)
		time.Sleep(20 * time.Second)
		r.awaitHooks(node1, exhook.HooksMissing, "")
		time.Sleep(time.Minute)
		testwait.Until(t, "forgotten", func() bool { return len(r.u.Status().Nodes) == 0 })
	})
}

// EMQX before 4.3.14 and 4.4.3 omits its name in OnProviderLoaded only.
func TestANodeThatLoadsWithoutItsNameIsShownOnce(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.connected")
		r := aRig(t, setup{}, a)
		load := func() {
			t.Helper()
			if _, err := r.invoke(hook.Method{Version: hook.V1, Hook: hook.ProviderLoaded}.Path(), text(1, string(text(1, "4.3.10")))); err != nil {
				t.Fatal(err)
			}
		}
		shown := func(want ...string) {
			t.Helper()
			testwait.Until(t, fmt.Sprint("only ", want), func() bool {
				var nodes []string
				for _, n := range r.u.Status().Nodes {
					nodes = append(nodes, n.Node+" "+n.Version)
				}
				return slices.Equal(nodes, want) && len(r.status(a.addr).Nodes) == len(want)
			})
		}
		load()
		shown(" 4.3.10")
		for _, name := range []string{node1, node2} {
			request := text(1, string(slices.Concat(text(1, name), text(2, "c"))))
			if _, err := r.invoke(hook.Method{Version: hook.V1, Hook: hook.ClientConnected}.Path(), request); err != nil {
				t.Fatal(err)
			}
		}
		shown(node1+" 4.3.10", node2+" 4.3.10")
		load() // one of them has restarted
		shown(node1+" 4.3.10", node2+" 4.3.10")
	})
}

func TestANodeWhoseConnectionIsClosedFromHereKeepsItsHooks(t *testing.T) {
	for name, end := range map[string]func(*grpcrelay.Client){"drained": (*grpcrelay.Client).Drain, "closed": (*grpcrelay.Client).Close} {
		t.Run(name, func(t *testing.T) {
			bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
				r.mustLoad(node1)
				r.awaitHooks(node1, exhook.HooksUnconfirmed, "")
				r.loop.event(func() {
					for client := range r.loop.clients {
						end(client)
					}
				})
				time.Sleep(5 * time.Second)
				r.awaitHooks(node1, exhook.HooksUnconfirmed, "")
			}, "client.connected")
		})
	}
}

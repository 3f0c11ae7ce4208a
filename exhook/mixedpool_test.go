package exhook_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// The pool's servers have different hooks and versions. They stop, lose their route in a proxy and are replaced, while nodes and mqedge
// restart and are upgraded.
func TestSimulatedPoolsNeverLoseAPasswordCheckSilently(t *testing.T) {
	seeds := uint64(30)
	if testneed.Long() {
		seeds = 300
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				m := newMixedPool(t, in, dice{rand.New(rand.NewPCG(seed, 0))})
				for range 12 {
					m.change()
					time.Sleep(time.Duration(m.random.IntN(3000)) * time.Millisecond)
					for _, n := range m.nodes {
						m.wantNoSilentAdmission(n)
					}
				}
				m.settle()
				for _, n := range m.nodes {
					m.wantAllHooks(n)
				}
			})
		})
	}
}

type mixedPool struct {
	*rig
	random   dice
	settings exhook.Settings
	versions []hook.Version // The versions that nodes may have.
	servers  []*mixedServer
	nodes    []*mixedNode
}

type mixedServer struct {
	*provider
	hook    hook.Hook
	version hook.Version
	stopped bool
}

// mixedNode is an EMQX node, which calls only the hooks that it got when it started.
type mixedNode struct {
	name    string
	version hook.Version
	hooks   []hook.Hook
}

func newMixedPool(t *testing.T, in *pipes, random dice) *mixedPool {
	m := &mixedPool{random: random, versions: []hook.Version{hook.V2, hook.V3}}
	m.settings = oneOf(random, withHooks(), withHooks(), withHooks("client.authenticate"))
	m.settings.Retries = 1
	switch random.IntN(5) {
	case 0:
		m.versions = []hook.Version{hook.V1}
	case 1:
		m.settings.Hooks.CallAs = oneOf(random, m.versions...)
	}
	hooks := []hook.Hook{hook.ClientAuthenticate}
	for range random.IntN(4) {
		hooks = append(hooks, oneOf(random, hook.ClientAuthenticate, hook.ClientConnected, hook.SessionCreated))
	}
	for _, h := range hooks {
		s := &mixedServer{provider: in.provider(t, h.String()), hook: h, version: m.serverVersion()}
		s.run()
		m.changeServer(s)
		m.servers = append(m.servers, s)
	}
	m.startProcess(t, nil)
	for i := range 1 + random.IntN(3) {
		m.nodes = append(m.nodes, &mixedNode{name: fmt.Sprint("emqx@", i)})
		m.restartNode(m.nodes[i])
	}
	return m
}

func (m *mixedPool) serverVersion() hook.Version {
	if v := m.settings.Hooks.CallAs; v != 0 {
		return v
	}
	return oneOf(m.random, m.versions...)
}

func (m *mixedPool) startProcess(t testing.TB, state []byte) {
	var providers []*provider
	for _, s := range m.servers {
		providers = append(providers, s.provider)
	}
	m.rig = aRig(t, setup{settings: m.settings, state: state}, providers...)
}

func (m *mixedPool) change() {
	switch m.random.IntN(4) {
	case 0:
		m.t.Log("mqedge is upgraded")
		state := m.u.State(m.t.Context())
		m.stop()
		m.startProcess(m.t, state)
	case 1:
		m.restartNode(oneOf(m.random, m.nodes...))
	default:
		m.changeServer(oneOf(m.random, m.servers...))
	}
}

func (m *mixedPool) changeServer(s *mixedServer) {
	switch event, next := m.random.IntN(5), m.serverVersion(); {
	case event == 0:
		s.t.Logf("%s stops", s.addr)
		s.kill()
		s.stopped = true
	case event == 1:
		s.t.Logf("%s loses its route", s.addr)
		s.deniesEverything()
	case event == 2 && next != s.version:
		s.t.Logf("%s is half replaced by %v", s.addr, next)
		s.version = next
		s.isHalfReplacedBy(next)
	default:
		s.t.Logf("%s runs with %v", s.addr, next)
		s.version = next
		s.run()
	}
}

func (s *mixedServer) run() {
	s.speaks(s.version)
	if s.stopped {
		s.start()
		s.stopped = false
	}
}

func (m *mixedPool) settle() {
	for _, s := range m.servers {
		s.run()
	}
	time.Sleep(31 * time.Second) // This exceeds the longest backoff.
}

func (m *mixedPool) restartNode(n *mixedNode) {
	n.version, n.hooks = oneOf(m.random, m.versions...), nil
	told, err := m.load(n.version, n.name)
	m.t.Logf("%s starts with %v, and gets %s, %v", n.name, n.version, shown(told), err)
	for _, s := range told {
		h, _ := hook.Named(n.version, s.Name)
		n.hooks = append(n.hooks, h)
	}
}

func (m *mixedPool) callAs(n *mixedNode, h hook.Hook) ([]byte, error) {
	return m.invoke(hook.Method{Version: n.version, Hook: h}.Path(), request(h, fmt.Sprint(m.random.Int()), "", n.name))
}

// wantNoSilentAdmission lets a device log in with a wrong password.
func (m *mixedPool) wantNoSilentAdmission(n *mixedNode) {
	for _, h := range n.hooks {
		reply, err := m.callAs(n, h)
		if h == hook.ClientAuthenticate && err == nil && string(reply) != rejected {
			m.t.Fatalf("%s got %x for a wrong password, want a refusal or an error", n.name, reply)
		}
	}
	if slices.Contains(n.hooks, hook.ClientAuthenticate) {
		return
	}
	time.Sleep(200 * time.Millisecond)
	isDown := func(p exhook.ProviderStatus) bool { return !p.Loaded && len(p.Nodes) == 0 }
	if !m.reportsHooksOf(n) && !slices.ContainsFunc(m.u.Status().Providers, isDown) {
		m.t.Fatalf("%s checks no password, but the status is healthy: %+v", n.name, m.u.Status())
	}
}

func (m *mixedPool) reportsHooksOf(n *mixedNode) bool {
	state := m.node(n.name).Hooks
	lacksSome := slices.ContainsFunc(m.u.Status().Drift, func(d exhook.DriftStatus) bool { return d.Node == n.name && len(d.Unknown) > 0 })
	return lacksSome || state == exhook.HooksMissing || state == exhook.HooksPartial
}

// wantAllHooks restarts the node only if the status asks for that.
func (m *mixedPool) wantAllHooks(n *mixedNode) {
	time.Sleep(200 * time.Millisecond)
	if m.reportsHooksOf(n) {
		m.restartNode(n)
	}
	for _, s := range m.servers {
		if !slices.Contains(n.hooks, s.hook) {
			m.t.Fatalf("%s has the hooks %v, and lacks %v of %s", n.name, n.hooks, s.hook, s.addr)
		}
		before := m.received(s.hook)
		if _, err := m.callAs(n, s.hook); err != nil || m.received(s.hook) == before {
			m.t.Fatalf("%v of %s has reached no server: %v", s.hook, n.name, err)
		}
	}
}

func (m *mixedPool) received(h hook.Hook) (calls int) {
	for _, s := range m.servers {
		calls += len(s.got(h))
	}
	return calls
}

package exhook_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	grpcstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/carrier"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/relay"
)

// raw is a codec for *[]byte.
type raw struct{}

func (raw) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }
func (raw) Unmarshal(b []byte, v any) error {
	*v.(*[]byte) = bytes.Clone(b)
	return nil
}
func (raw) Name() string { return "proto" }

// received is a call that a provider got.
type received struct {
	path, client, topic, node string
	hook                      hook.Hook
}

// provider is a hook server.
type provider struct {
	t       testing.TB
	addr    string
	net     network
	options []grpc.ServerOption

	mu     sync.Mutex
	server *grpc.Server
	served chan struct{}
	hooks  []hook.Spec
	answer func(ctx context.Context, h received, request []byte) ([]byte, error) // nil: a valid response
	calls  []received
}

// aProvider starts a hook server on the real network.
func aProvider(t testing.TB, hooks ...string) *provider {
	return aProviderIn(t, tcp{}, testport.Reserve(t), hooks...)
}

func aProviderIn(t testing.TB, in network, addr string, hooks ...string) *provider {
	p := &provider{t: t, addr: addr, net: in}
	p.register(hooks...)
	p.start()
	t.Cleanup(p.kill)
	return p
}

// register takes "name" or "name topic topic".
func (p *provider) register(hooks ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hooks = specs(hooks...)
}

func specs(hooks ...string) []hook.Spec {
	var all []hook.Spec
	for _, h := range hooks {
		words := strings.Fields(h)
		all = append(all, hook.Spec{Name: words[0], Topics: slices.Clone(words[1:])})
	}
	return all
}

// withHooks returns settings with configured hooks.
func withHooks(hooks ...string) exhook.Settings {
	return exhook.Settings{Hooks: &exhook.Hooks{Configured: specs(hooks...)}}
}

func (p *provider) answers(f func(ctx context.Context, h received, request []byte) ([]byte, error)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answer = f
}

// start listens at the same address as before.
func (p *provider) start() {
	l := must.Value(p.net.listen(p.addr))(p.t)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.server = grpc.NewServer(append(p.options, grpc.ForceServerCodec(raw{}), grpc.UnknownServiceHandler(p.serve))...)
	p.served = make(chan struct{})
	server, served := p.server, p.served
	go func() {
		defer close(served)
		server.Serve(l)
	}()
}

func (p *provider) kill() {
	p.mu.Lock()
	server, served := p.server, p.served
	p.mu.Unlock()
	server.Stop()
	<-served
}

func (p *provider) serve(_ any, s grpc.ServerStream) error {
	var request []byte
	if err := s.RecvMsg(&request); err != nil {
		return err
	}
	path, _ := grpc.MethodFromServerStream(s)
	m, known := hook.ParseMethod(path)
	f, _ := hook.Scan(m, request)
	h := received{path, string(f.ClientID), string(f.Topic), string(f.Node), m.Hook}
	if m.Hook == hook.ProviderLoaded {
		b, _ := hook.ParseLoaded(request)
		h.node = b.Node
	}
	p.mu.Lock()
	p.calls = append(p.calls, h)
	answer, hooks := p.answer, p.hooks
	p.mu.Unlock()
	var reply []byte
	if answer != nil {
		r, err := answer(s.Context(), h, request)
		if err != nil {
			return err
		}
		reply = r
	}
	if reply == nil {
		switch {
		case !known:
			reply = request
		case m.Hook == hook.ProviderLoaded:
			reply = hook.AppendLoaded(nil, hooks)
		case m.Hook.Valued() && m.Hook != hook.MessagePublish:
			reply = []byte("\x18\x01") // CONTINUE, true
		case m.Hook.Valued():
			reply = []byte("\x08\x01") // IGNORE
		}
	}
	return s.SendMsg(&reply)
}

// got returns the received calls of these hooks; without any, all but OnProviderLoaded.
func (p *provider) got(hooks ...hook.Hook) []received {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []received
	for _, h := range p.calls {
		if len(hooks) == 0 && h.hook != hook.ProviderLoaded || slices.Contains(hooks, h.hook) {
			all = append(all, h)
		}
	}
	return all
}

func (p *provider) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls = nil
}

// rig is an upstream with a client.
type rig struct {
	t    testing.TB
	u    *exhook.Upstream
	pool *balancer.Pool
	loop *testLoop // nil: the event loops of production
	net  network
	addr string
	conn *grpc.ClientConn
	log  *testlog.Buffer
	stop func() // ends run

	run          func(context.Context)
	dialProvider func(ctx context.Context, addr string) (net.Conn, error)
}

type setup struct {
	in       *pipes // nil: that of the providers, or else TCP with the event loops of production
	settings exhook.Settings
	pool     balancer.Options
	general  bool // not hook-aware
	state    []byte
	budget   *budget.Budget // needs pipes
	runDelay time.Duration  // Clients are served for this long before Run begins. It needs a bubble.
	sighted  func(exhook.Sighting)
	hungUp   func(exhook.Caller)
}

func aRig(t testing.TB, s setup, providers ...*provider) *rig {
	var addrs []string
	for _, p := range providers {
		addrs = append(addrs, p.addr)
		s.in, _ = p.net.(*pipes)
	}
	return aRigAt(t, s, addrs...)
}

func aRigAt(t testing.TB, s setup, addrs ...string) *rig {
	if s.pool.Policy == "" {
		s.pool.Policy = balancer.Hash
	}
	s.pool.Trials = !s.general
	r := &rig{t: t, pool: balancer.New("hooks", s.pool), log: &testlog.Buffer{}}
	r.endpoints(addrs...)
	if s.settings.Hooks == nil && !s.general {
		s.settings.Hooks = &exhook.Hooks{}
	}
	o := exhook.Options{Name: "hooks", Pool: r.pool, Logger: slog.New(slog.NewTextHandler(r.log, nil)), State: s.state, Budget: s.budget, Settings: s.settings}
	o.Sighted, o.HungUp = s.sighted, s.hungUp
	var all, upstream sync.WaitGroup
	ticking, stopTicking := context.WithCancel(context.Background())
	var accept func(net.Conn)
	if s.in == nil {
		r.net, r.addr = tcp{}, "127.0.0.1:0"
		accept = r.useEventLoop(o, func(run func(context.Context) error) { all.Go(func() { run(ticking) }) })
	} else {
		r.net, r.addr = s.in, s.in.newAddr()
		accept = r.useTestLoop(o)
		all.Go(func() { r.loop.run(ticking) })
	}
	front, err := r.net.listen(r.addr)
	if err != nil {
		t.Fatal(err)
	}
	if s.in == nil {
		r.addr = front.Addr().String()
	}
	running, stopRunning := context.WithCancel(context.Background())
	upstream.Go(func() {
		time.Sleep(s.runDelay)
		r.run(running)
	})
	upstream.Go(func() { r.pool.Verify(running, answering{}) })
	all.Go(func() {
		for {
			nc, err := front.Accept()
			if err != nil {
				return
			}
			all.Go(func() { accept(nc) })
		}
	})
	r.conn = r.dial()
	r.stop = func() {
		stopRunning()
		upstream.Wait()
	}
	t.Cleanup(func() {
		r.conn.Close()
		front.Close()
		r.stop()
		stopTicking()
		all.Wait()
		if t.Failed() {
			t.Logf("the log:\n%s", r.log)
		}
	})
	return r
}

// useEventLoop runs the upstream as in production. It returns the function that accepts clients.
func (r *rig) useEventLoop(o exhook.Options, start func(run func(context.Context) error)) func(net.Conn) {
	loops, err := relay.New(relay.RelayOptions{Loops: 1})
	if err != nil {
		r.t.Fatal(err)
	}
	r.dialProvider = func(ctx context.Context, addr string) (net.Conn, error) {
		return new(dial.Dialer).DialHTTP2(ctx, loops, addr)
	}
	if o.Dial == nil {
		o.Dial = r.dialProvider
	}
	c := carrier.New(loops, 0, o)
	r.u, r.run = c.Upstream, c.Run
	start(loops.Run)
	return func(nc net.Conn) {
		conn, err := relay.NewConn(nc.(*net.TCPConn), nil)
		if err == nil {
			_, err = c.Add(conn, nil, &relay.Counters{}, func(relay.Result) {})
		}
		if err != nil {
			r.t.Error(err)
		}
	}
}

// useTestLoop runs the upstream in memory. It returns the function that accepts clients.
func (r *rig) useTestLoop(o exhook.Options) func(net.Conn) {
	r.dialProvider = r.net.dial
	if o.Dial == nil {
		o.Dial = r.dialProvider
	}
	r.loop = newTestLoop()
	r.u = exhook.New(o, r.loop)
	r.run = r.u.Run
	r.loop.group = grpcrelay.NewGroup(r.u.Relay())
	return r.loop.serveClient
}

// dial opens another connection of a client.
func (r *rig) dial() *grpc.ClientConn {
	conn, err := grpc.NewClient("passthrough:///"+r.addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(r.net.dial),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(raw{})), grpc.WithDisableServiceConfig(), grpc.WithDisableRetry())
	if err != nil {
		r.t.Fatal(err)
	}
	return conn
}

// configure returns when the settings are in force.
func (r *rig) configure(s exhook.Settings) {
	r.u.Configure(s)
	r.u.State(r.t.Context()) // an event after that of Configure
}

func (r *rig) endpoints(addrs ...string) {
	var set []balancer.Endpoint
	for _, a := range addrs {
		set = append(set, balancer.Endpoint{Addr: a})
	}
	r.pool.Update(set)
}

const node1, node2 = "emqx@10.0.0.1", "emqx@10.0.0.2"

// invoke makes a call with EMQX's default timeout.
func (r *rig) invoke(path string, request []byte) ([]byte, error) {
	return r.invokeIn(5*time.Second, path, request)
}

// announcedDeadline makes a gRPC client tell the server an earlier deadline than the one at which it gives up.
type announcedDeadline struct {
	context.Context
	at time.Time
}

func (c announcedDeadline) Deadline() (time.Time, bool) { return c.at, true }

// invokeIn makes a call with a timeout. In real time the client waits longer than it announces, because an answer that is sent just
// before the deadline can arrive late on a busy host.
func (r *rig) invokeIn(d time.Duration, path string, request []byte) ([]byte, error) {
	wait := d
	if r.net == (tcp{}) {
		wait += 10 * time.Second
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	ctx = announcedDeadline{ctx, time.Now().Add(d)}
	var reply []byte
	err := r.conn.Invoke(ctx, path, &request, &reply)
	return reply, err
}

// load sends OnProviderLoaded.
func (r *rig) load(v hook.Version, node string) ([]hook.Spec, error) {
	reply, err := r.invoke(hook.Method{Version: v, Hook: hook.ProviderLoaded}.Path(), loadedRequest(node))
	if err != nil {
		return nil, err
	}
	return hook.DecodeLoaded(reply)
}

// mustLoad sends OnProviderLoaded of a node in v2.
func (r *rig) mustLoad(node string) {
	r.t.Helper()
	if _, err := r.load(hook.V2, node); err != nil {
		r.t.Fatal(err)
	}
}

// call calls a hook in v2 from node 1.
func (r *rig) call(h hook.Hook, client, topic string) ([]byte, error) {
	m := hook.Method{Version: hook.V2, Hook: h}
	return r.invoke(m.Path(), request(h, client, topic, node1))
}

func (r *rig) mustCall(h hook.Hook, client, topic string) []byte {
	r.t.Helper()
	reply, err := r.call(h, client, topic)
	if err != nil {
		r.t.Fatalf("%v of %s: %v", h, client, err)
	}
	return reply
}

// loaded waits until these providers have responded to OnProviderLoaded of all nodes.
func (r *rig) loaded(providers ...*provider) {
	r.t.Helper()
	testwait.Until(r.t, "loaded", func() bool {
		for _, p := range providers {
			if s := r.status(p.addr); !s.Loaded || len(s.Nodes) == 0 {
				return false
			}
		}
		return true
	})
}

func (r *rig) status(addr string) exhook.ProviderStatus {
	for _, s := range r.u.Status().Providers {
		if s.Address == addr {
			return s
		}
	}
	return exhook.ProviderStatus{}
}

func (r *rig) hookStatus(name string) exhook.HookStatus {
	for _, s := range r.u.Status().Hooks {
		if s.Name == name {
			return s
		}
	}
	return exhook.HookStatus{}
}

func text(num protowire.Number, s string) []byte {
	return protowire.AppendString(protowire.AppendTag(nil, num, protowire.BytesType), s)
}

func loadedRequest(node string) []byte {
	return hook.AppendLoadedRequest(nil, hook.Broker{Node: node, Version: "5.8.9", Cluster: "emqxcl", Description: "EMQX"})
}

// metaField is the number of meta in the request.
var metaField = map[hook.Hook]protowire.Number{
	hook.ProviderUnloaded: 1, hook.ClientConnect: 3, hook.ClientConnack: 4, hook.ClientConnected: 2, hook.ClientDisconnected: 3,
	hook.ClientAuthenticate: 3, hook.ClientAuthorize: 5, hook.SessionCreated: 2, hook.MessageIngress: 3, hook.MessagePublish: 2, hook.MessageDelivered: 3,
	hook.MessageAcked: 3, hook.MessageDropped: 3, hook.SessionTerminated: 3,
}

// request returns a request as EMQX sends it.
func request(h hook.Hook, client, topic, node string) []byte {
	var b []byte
	message := slices.Concat(text(1, node), text(4, client), text(5, topic), text(6, "payload"))
	switch h {
	case hook.ProviderUnloaded:
	case hook.MessagePublish, hook.MessageDropped:
		b = text(1, string(message))
	default:
		b = text(1, string(slices.Concat(text(1, node), text(2, client), text(4, "secret"))))
		if h.Topics() {
			b = append(b, text(2, string(message))...)
		}
	}
	return append(b, text(metaField[h], string(slices.Concat(text(1, node), text(2, "5.8.9"), text(4, "emqxcl"))))...)
}

func wantCode(t testing.TB, err error, want codes.Code) {
	t.Helper()
	if got := grpcstatus.Code(err); got != want {
		t.Fatalf("got %v: %v; want %v", got, err, want)
	}
}

func shown(all []hook.Spec) string {
	var texts []string
	for _, s := range all {
		texts = append(texts, strings.TrimSpace(s.Name+" "+strings.Join(s.Topics, " ")))
	}
	return fmt.Sprint(texts)
}

// answering is a probe that always succeeds.
type answering struct{}

func (answering) Probe(context.Context, string) error { return nil }

package hookgate_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// process is a simulated edge, agent or sidecar. Its gate, challenger, pool, store and upstream of hooks are the real ones.
type process struct {
	name   string
	ip     netip.Addr
	pool   *balancer.Pool // It is nil unless the process is an edge.
	policy hookgate.Policy

	store      *records.Store
	gate       *hookgate.Gate
	challenger *challenge.Challenger
	hooks      *exhook.Upstream
	loop       *hookLoop
	stop       func()
}

// start runs the process with the state of its predecessor, if it has one.
func (p *process) start(w *world) {
	var hookState []byte
	store := records.New(p.name + "~" + time.Now().Format(time.RFC3339))
	challenger := challenge.New(slog.New(slog.DiscardHandler))
	if p.stop != nil {
		challenger.Restore(p.challenger.Save())
		hookState = p.hooks.State(w.t.Context())
		p.stop()
		p.challenger.Configure(nil) // It leaves the pool to the next process, which would really have its own.
		must.Succeed(w.t, store.Restore(p.store.Snapshot(time.Now(), true), time.Now()))
	}
	p.store, p.challenger, p.loop = store, challenger, &hookLoop{}
	p.gate = hookgate.New(hookgate.Options{
		Store: store, Log: slog.New(slog.DiscardHandler), Observed: challenger.Observe,
		OwnNetworks: func() []netip.Prefix { return []netip.Prefix{netip.PrefixFrom(p.ip, 24)} },
		Resolve:     func(context.Context, string, []netip.Addr) ([]netip.Addr, error) { return nil, &net.DNSError{} },
	})
	p.hooks = exhook.New(exhook.Options{
		Name: "hooks", Pool: balancer.New("hooks", balancer.Options{}), State: hookState, Observed: p.gate.Wake,
		Hooks: &exhook.Hooks{Configured: []hook.Spec{{Name: "client.authenticate"}}},
	}, p.loop)
	p.loop.group = grpcrelay.NewGroup(p.hooks.Relay())
	config := hookgate.Config{
		Observers: map[string]hookgate.Observer{"hooks": p.hooks}, Host: p.name, Announcers: w.announcers,
		Member: func() netip.AddrPort { return netip.AddrPortFrom(p.ip, 7946) },
	}
	if p.pool != nil {
		config.Upstreams = map[string]hookgate.Upstream{"emqx": {Pool: p.pool, Policy: p.policy, Prober: w}}
	}
	p.gate.Configure(config)
	if p.pool != nil {
		challenger.Configure(map[string]challenge.Upstream{"emqx": {Pool: p.pool, Send: w.challenge, Holds: p.policy.Firmness()}})
	}

	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { p.hooks.Run(ctx) })
	running.Go(func() { p.gate.Run(ctx) })
	running.Go(func() { challenger.Run(ctx) })
	p.stop = func() {
		cancel()
		running.Wait()
	}
	synctest.Wait()
}

// receive passes a call of an EMQX node to the upstream of hooks, on a new connection that stays open unless the node gives up.
func (p *process) receive(t *testing.T, h hook.Hook, node string, source netip.Addr, givesUp bool) {
	call := encodeCall(t, h, node)
	p.loop.Do(func(g *grpcrelay.Group) {
		caller := hookCaller{source}
		client := g.Client(caller)
		client.SetGate(caller)
		client.Receive(call)
		if givesUp {
			client.Ended(io.EOF)
		}
	})
}

// encodeCall returns the beginning of an HTTP/2 connection with one call.
func encodeCall(t *testing.T, h hook.Hook, node string) []byte {
	field := func(number protowire.Number, value []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
	}
	metaField := map[hook.Hook]protowire.Number{hook.ProviderUnloaded: 1, hook.ProviderLoaded: 2, hook.ClientAuthenticate: 3}
	request := field(metaField[h], field(1, []byte(node)))
	message := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...)

	var header bytes.Buffer
	encoder := hpack.NewEncoder(&header)
	for _, f := range [][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", hook.Method{Version: hook.V2, Hook: h}.Path()}, {":authority", "edge"},
		{"content-type", "application/grpc"}, {"grpc-timeout", "5S"},
	} {
		must.Succeed(t, encoder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]}))
	}
	call := bytes.NewBufferString(http2.ClientPreface)
	framer := http2.NewFramer(call, nil)
	must.Succeed(t, framer.WriteSettings())
	must.Succeed(t, framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: header.Bytes(), EndHeaders: true}))
	must.Succeed(t, framer.WriteData(1, true, message))
	return call.Bytes()
}

// hookCaller is the EMQX side of a connection. It ignores the responses.
type hookCaller struct{ source netip.Addr }

func (c hookCaller) Admit(*grpcrelay.Header) grpcrelay.Admission {
	return grpcrelay.Admission{Source: c.source}
}
func (hookCaller) HeaderTooLarge(_, _ string) {}
func (hookCaller) Write([]byte)               {}
func (hookCaller) Backlog() int               { return 0 }
func (hookCaller) Close()                     {}

// hookLoop is an [exhook.Loop] without hook servers. The upstream responds to OnProviderLoaded with its configured hooks.
type hookLoop struct {
	mu    sync.Mutex
	group *grpcrelay.Group
}

func (l *hookLoop) Do(f func(*grpcrelay.Group)) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l.group)
	l.group.Tick(time.Now())
	l.group.Flush()
	return true
}

func (*hookLoop) AddProvider(net.Conn, grpcrelay.ProviderOptions, func(*grpcrelay.Provider)) error {
	return errors.ErrUnsupported
}

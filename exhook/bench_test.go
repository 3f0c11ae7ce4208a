package exhook_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// benchLoop is an [exhook.Loop] without connections: the benchmark plays the peers.
type benchLoop struct {
	mu        sync.Mutex
	group     *grpcrelay.Group
	providers chan *grpcrelay.Provider
}

func (l *benchLoop) Do(f func(*grpcrelay.Group)) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l.group)
	l.group.Flush()
	return true
}

func (l *benchLoop) AddProvider(_ net.Conn, o grpcrelay.ProviderOptions, begun func(*grpcrelay.Provider)) error {
	l.Do(func(g *grpcrelay.Group) {
		conn := g.Provider(nowhere{}, o)
		begun(conn)
		l.providers <- conn
	})
	return nil
}

// nowhere is a connection that discards everything.
type nowhere struct{}

func (nowhere) Write([]byte) {}
func (nowhere) Backlog() int { return 0 }
func (nowhere) Close()       {}

// wire builds frames as a peer sends them.
type wire struct {
	b     bytes.Buffer
	fr    *http2.Framer
	block bytes.Buffer
	enc   *hpack.Encoder
}

func newWire() *wire {
	w := &wire{}
	w.fr = http2.NewFramer(&w.b, nil)
	w.fr.AllowIllegalWrites = true
	w.enc = hpack.NewEncoder(&w.block)
	return w
}

func (w *wire) headers(id uint32, end bool, fields ...string) {
	w.block.Reset()
	for i := 0; i < len(fields); i += 2 {
		w.enc.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	w.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: w.block.Bytes(), EndHeaders: true, EndStream: end})
}

func (w *wire) request(id uint32, path string, message []byte) {
	w.headers(id, false, ":scheme", "http", ":path", path, ":method", "POST", ":authority", "hooks:9000",
		"content-type", "application/grpc+proto", "user-agent", "grpc-erlang/0.1.0", "grpc-encoding", "identity",
		"te", "trailers", "grpc-timeout", "5S")
	w.fr.WriteData(id, true, framed(message))
}

func (w *wire) reply(id uint32, message []byte) {
	w.headers(id, false, ":status", "200", "content-type", "application/grpc")
	w.fr.WriteData(id, false, framed(message))
	w.headers(id, true, "grpc-status", "0")
}

// take returns what was built.
func (w *wire) take() []byte {
	b := bytes.Clone(w.b.Bytes())
	w.b.Reset()
	return b
}

func framed(message []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
}

// straight forwards every call to one provider, to measure the relay alone.
type straight struct{ p *grpcrelay.Provider }

func (s *straight) Call(rpc *grpcrelay.Call)                   { rpc.Forward(s.p, grpcrelay.ForwardOptions{}) }
func (*straight) Forwarded(*grpcrelay.Call, grpcrelay.Outcome) {}
func (*straight) TimerExpired(*grpcrelay.Call)                 {}
func (*straight) DeadlineExceeded(*grpcrelay.Call)             {}
func (*straight) Ended(*grpcrelay.Call, grpcrelay.End)         {}
func (*straight) EndTurn()                                     {}

// BenchmarkCall measures a hook through relay and upstream, and through the relay alone, in memory and with three providers. The frames are made once.
func BenchmarkCall(b *testing.B) {
	b.Run("relay", func(b *testing.B) { benchmarkCall(b, "", "") })
	for _, policy := range []balancer.Policy{balancer.Hash, balancer.LeastConn} {
		b.Run(fmt.Sprint("upstream/", policy), func(b *testing.B) { benchmarkCall(b, policy, "") })
	}
	b.Run("upstream/topics", func(b *testing.B) { benchmarkCall(b, balancer.Hash, "site/+/alarm") })
}

func benchmarkCall(b *testing.B, policy balancer.Policy, topic string) {
	h := hook.MessagePublish
	m := hook.Method{Version: hook.V2, Hook: h}
	answer := []byte("\x08\x01")
	message := append(request(h, "a client of some length", "site/17/alarm", node1), text(99, string(make([]byte, 200)))...)

	pool := balancer.New("bench", balancer.Options{Policy: policy, MaxFails: 3})
	pool.Update([]balancer.Endpoint{{Addr: "a:1"}, {Addr: "b:1"}, {Addr: "c:1"}})
	loop := &benchLoop{providers: make(chan *grpcrelay.Provider, 3)}
	u := exhook.New(exhook.Options{
		Name: "bench", Pool: pool,
		Hooks: &exhook.Hooks{}, Dial: func(context.Context, string) (net.Conn, error) { return nil, nil },
	}, loop)
	direct := &straight{}
	o := u.Relay()
	if policy == "" {
		o.Handler = direct
	}
	loop.group = grpcrelay.NewGroup(o)
	ctx, stop := context.WithCancel(b.Context())
	var running sync.WaitGroup
	running.Go(func() { u.Run(ctx) })
	defer running.Wait()
	defer stop()

	// Each provider sends its SETTINGS, and answers OnProviderLoaded on its stream 1.
	var servers []*grpcrelay.Provider
	var wires []*wire
	for range 3 {
		servers, wires = append(servers, <-loop.providers), append(wires, newWire())
	}
	loop.mu.Lock()
	defer loop.mu.Unlock()
	for i, conn := range servers {
		wires[i].fr.WriteSettings()
		conn.Receive(wires[i].take())
		direct.p = conn
	}
	client := loop.group.Client(nowhere{})
	in := newWire()
	in.b.WriteString(http2.ClientPreface)
	in.fr.WriteSettings()
	id := uint32(1)
	pids := []uint32{1, 1, 1}
	if policy != "" {
		in.request(id, hook.Method{Version: hook.V2, Hook: hook.ProviderLoaded}.Path(), loadedRequest(node1))
		id += 2
	}
	client.Receive(in.take())
	loop.group.Flush()
	if policy != "" {
		specs := []hook.Spec{{Name: "message.publish"}}
		if topic != "" {
			specs[0].Topics = []string{topic, "a/#", "b/#"}
		}
		for i, conn := range servers {
			wires[i].reply(1, hook.AppendLoaded(nil, specs))
			conn.Receive(wires[i].take())
			pids[i] = 3
		}
		loop.group.Flush()
	}
	for range 3 { // fill the tables of HPACK
		in.request(id, m.Path(), message)
		client.Receive(in.take())
		loop.group.Flush()
		for i, conn := range servers {
			if conn.InFlight() > 0 {
				wires[i].reply(pids[i], answer)
				conn.Receive(wires[i].take())
				pids[i] += 2
			}
		}
		loop.group.Flush()
		id += 2
	}
	in.request(0, m.Path(), message)
	in.fr.WriteWindowUpdate(0, uint32(len(answer))+5)
	frames := in.take()
	var backs [][]byte
	for i := range servers {
		for range 3 {
			wires[i].reply(1, answer)
			wires[i].take()
		}
		wires[i].reply(0, answer)
		wires[i].fr.WriteWindowUpdate(0, uint32(len(message))+5)
		backs = append(backs, wires[i].take())
	}
	number := func(frames []byte, id uint32, n int) {
		for range n {
			binary.BigEndian.PutUint32(frames[5:], id)
			frames = frames[9+(int(frames[0])<<16|int(frames[1])<<8|int(frames[2])):]
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		loop.mu.Unlock() // for the ticks of the upstream
		loop.mu.Lock()
		number(frames, id, 2)
		client.Receive(frames)
		loop.group.Flush()
		id += 2
		for i, conn := range servers {
			if conn.InFlight() > 0 {
				number(backs[i], pids[i], 3)
				conn.Receive(backs[i])
				pids[i] += 2
			}
		}
		loop.group.Flush()
	}
	if client.Closed() || !client.Idle() {
		b.Fatal("calls did not end: ", client.Err())
	}
}

// BenchmarkEarlyNotification measures notifications that are acknowledged early, through sockets.
func BenchmarkEarlyNotification(b *testing.B) {
	p := aProvider(b, "client.connected")
	r := aRig(b, setup{settings: exhook.Settings{Hooks: earlyHooks(1 << 20)}}, p)
	r.mustLoad(node1)
	r.loaded(p)
	var n atomic.Int64
	b.SetParallelism(64)
	b.RunParallel(func(b *testing.PB) {
		for b.Next() {
			r.mustCall(hook.ClientConnected, strconv.FormatInt(n.Add(1), 10), "")
		}
	})
	if err := r.u.Drain(b.Context()); err != nil {
		b.Fatal(err)
	}
}

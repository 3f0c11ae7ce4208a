package exhook_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// callTimeout is EMQX's timeout of 5 s, less the margin by which mqedge ends a hook call earlier so that its status arrives in time.
func (s modelSite) callTimeout() time.Duration {
	if s.withoutExHook {
		return 5 * time.Second
	}
	return 4750 * ms
}

// newPool returns a pool in which the address of each server is its index. It hashes, as the guide recommends. The other policies make
// random choices, which no seed could repeat.
func (w *world) newPool(maxConnections int) *balancer.Pool {
	pool := balancer.New("hooks", balancer.Options{Policy: balancer.Hash, MaxFails: 3, FailTimeout: 10 * time.Second, Trials: !w.site.withoutExHook})
	var endpoints []balancer.Endpoint
	for i := range w.servers {
		endpoints = append(endpoints, balancer.Endpoint{Addr: strconv.Itoa(i), MaxConnections: maxConnections})
	}
	pool.Update(endpoints)
	return pool
}

func (w *world) server(addr string) *modelServer { return w.servers[addr[0]-'0'] }

// plainProxy passes every call on at once. It balances as mqedge does, and never ejects a server.
type plainProxy struct {
	t     *testing.T
	world *world
	pool  *balancer.Pool
}

func newPlainProxy(t *testing.T, w *world) hookProxy { return &plainProxy{t, w, w.newPool(0)} }

func (*plainProxy) tick() {}

func (p *plainProxy) call(c *modelCall) {
	lease := must.Value(p.pool.Pick(balancer.PickInfo{Key: balancer.KeyOf(strconv.Itoa(c.device))}))(p.t)
	j := &job{work: c.work}
	end := func(answered bool) {
		if !j.canceled {
			j.canceled = true
			lease.Done(balancer.Served)
			c.done(answered)
		}
	}
	j.respond = func() { end(true) }
	deadline := (p.world.now + p.world.site.callTimeout() + worldTick - 1).Truncate(worldTick) // The relay also notices a deadline at the next tick.
	p.world.at(deadline, func() { end(false) })
	p.world.server(lease.Addr()).add(j)
}

// sidecar is a real upstream, whose loop exchanges HTTP/2 frames with the models.
type sidecar struct {
	world  *world
	group  *grpcrelay.Group
	client *grpcrelay.Client
	out    *wire
	stream uint32
	calls  map[uint32]*modelCall // By their stream.

	mu      sync.Mutex
	ticking bool
	pending []func(*grpcrelay.Group)
}

func newSidecar(t *testing.T, w *world) hookProxy {
	s := &sidecar{world: w, out: newWire(), stream: 1, calls: make(map[uint32]*modelCall)}
	pool := w.newPool(w.site.maxConnections)
	dial := func(_ context.Context, addr string) (net.Conn, error) { return dialled{server: w.server(addr)}, nil }
	settings := exhook.Settings{Retries: 1, Dial: dial, Hooks: &w.site.settings}
	if w.site.withoutExHook {
		settings.Hooks, settings.HashHeader = nil, "device"
	}
	u := exhook.New(exhook.Options{Name: "hooks", Pool: pool, Settings: settings}, s)
	s.group = grpcrelay.NewGroup(u.Relay())
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	t.Cleanup(func() { s.setTicking(false) })
	running.Go(func() { u.Run(t.Context()) })
	running.Go(func() { pool.Verify(t.Context(), answering{}) })
	synctest.Wait()

	s.client = s.group.Client(frameWriter(s.responded))
	s.out.b.WriteString(http2.ClientPreface)
	s.out.settings()
	s.out.request(s.stream, hook.Method{Version: hook.V2, Hook: hook.ProviderLoaded}.Path(), loadedRequest(node1))
	s.send(s.client, s.out)
	return s
}

// Do implements [exhook.Loop]. While the world runs, f waits for its next tick, so that a seed always has the same result.
func (s *sidecar) Do(f func(*grpcrelay.Group)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending = append(s.pending, f); !s.ticking {
		s.runPending()
	}
	return true
}

func (s *sidecar) runPending() {
	for _, f := range s.pending {
		f(s.group)
		s.group.Flush()
	}
	s.pending = s.pending[:0]
}

func (s *sidecar) setTicking(ticking bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ticking = ticking
	s.runPending()
}

func (s *sidecar) tick() {
	s.group.Tick(time.Now())
	s.group.Flush()
	s.setTicking(true)
}

// send gives a connection of the relay the frames that were built.
func (s *sidecar) send(to peer, frames *wire) {
	to.Receive(frames.b.Bytes())
	s.group.Flush()
	frames.b.Reset()
}

// call sends the call with its work in the last eight bytes of the request, where the server finds it.
func (s *sidecar) call(c *modelCall) {
	s.stream += 2
	s.calls[s.stream] = c
	work := text(99, string(binary.BigEndian.AppendUint64(nil, uint64(c.work))))
	message := append(request(c.hook, strconv.Itoa(c.device), "site/1", node1), work...)
	s.out.headers(s.stream, false, ":scheme", "http", ":path", hook.Method{Version: hook.V2, Hook: c.hook}.Path(), ":method", "POST",
		":authority", "hooks:9000", "content-type", "application/grpc", "te", "trailers", "grpc-timeout", "5S", "device", strconv.Itoa(c.device))
	s.out.fr.WriteData(s.stream, true, framed(message))
	s.send(s.client, s.out)
}

// responded handles a frame for EMQX. A failed call gets no DATA.
func (s *sidecar) responded(h http2.FrameHeader, _ []byte) {
	answered := h.Type == http2.FrameData
	failed := h.Type == http2.FrameHeaders && h.Flags.Has(http2.FlagHeadersEndStream)
	if c := s.calls[h.StreamID]; c != nil && (answered || failed) {
		delete(s.calls, h.StreamID)
		s.world.soon(func() { c.done(answered) })
	}
}

// dialled stands for a connection to a server.
type dialled struct {
	net.Conn
	server *modelServer
}

// AddProvider implements [exhook.Loop].
func (s *sidecar) AddProvider(nc net.Conn, o grpcrelay.ProviderOptions, begun func(*grpcrelay.Provider)) error {
	c := &serverConn{sidecar: s, server: nc.(dialled).server, out: newWire(), jobs: make(map[uint32]*job)}
	s.Do(func(g *grpcrelay.Group) {
		c.conn = g.Provider(frameWriter(c.received), o)
		begun(c.conn)
		c.out.settings()
		s.send(c.conn, c.out)
	})
	return nil
}

// serverConn is the side of a modelServer of its connection with a sidecar.
type serverConn struct {
	sidecar *sidecar
	server  *modelServer
	conn    *grpcrelay.Provider
	out     *wire
	jobs    map[uint32]*job // By their stream.
}

func (c *serverConn) received(h http2.FrameHeader, payload []byte) {
	w := c.server.world
	switch {
	case h.Type == http2.FramePing:
		data := [8]byte(payload)
		w.soon(func() {
			c.out.fr.WritePing(true, data)
			c.sidecar.send(c.conn, c.out)
		})
	case h.Type == http2.FrameRSTStream && c.jobs[h.StreamID] != nil:
		c.jobs[h.StreamID].canceled = true
	case h.Type != http2.FrameData:
	case bytes.HasSuffix(payload, loadedMessage):
		var names []string
		for _, each := range w.site.hooks() {
			names = append(names, each.String())
		}
		w.soon(func() { c.reply(h.StreamID, hook.AppendLoaded(nil, specs(names...))) })
	default:
		j := &job{work: time.Duration(binary.BigEndian.Uint64(payload[len(payload)-8:]))}
		j.respond = func() { c.reply(h.StreamID, []byte("\x08\x01")) } // IGNORE is valid for every hook.
		c.jobs[h.StreamID] = j
		w.soon(func() { c.server.add(j) })
	}
}

var loadedMessage = loadedRequest(node1)

func (c *serverConn) reply(stream uint32, message []byte) {
	delete(c.jobs, stream)
	c.out.reply(stream, message)
	c.sidecar.send(c.conn, c.out)
}

// settings begins a connection whose flow control never holds anything back.
func (w *wire) settings() {
	w.fr.WriteSettings()
	w.fr.WriteSettingsAck()
	w.fr.WriteWindowUpdate(0, 1<<30)
}

// frameWriter is a [grpcrelay.Writer] that gets each frame. The function must not call the relay.
type frameWriter func(h http2.FrameHeader, payload []byte)

func (frameWriter) Backlog() int { return 0 }
func (frameWriter) Close()       {}

func (f frameWriter) Write(b []byte) {
	const headerSize = 9
	for b = bytes.TrimPrefix(b, []byte(http2.ClientPreface)); len(b) > 0; {
		end := headerSize + int(binary.BigEndian.Uint32(b)>>8)
		f(http2.FrameHeader{Type: http2.FrameType(b[3]), Flags: http2.Flags(b[4]), StreamID: binary.BigEndian.Uint32(b[5:])}, b[headerSize:end])
		b = b[end:]
	}
}

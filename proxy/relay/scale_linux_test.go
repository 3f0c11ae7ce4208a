package relay_test

import (
	"bytes"
	"crypto/tls"
	"encoding/gob"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/datapath"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/relay/record"
	"github.com/mqedge/mqedge/proxy/served"
)

// The simulation of a large edge. Its loops, TLS records, listener, pool and reconciler are the real ones; [relay.Machine] stands in
// for the kernel and the cores. docs/internals/measurements.md has the results.

const (
	nodes        = 4
	idleTimeout  = 4 * time.Minute
	rebalanceFor = 30 * time.Second
	upgradeBatch = 64 // as in package move
	// passCost is what the kernel takes to send a connection's state and descriptors to another process, from BenchmarkKernel.
	passCost = 13 * time.Microsecond
)

// BenchmarkScale prints estimates for edges of several sizes. A million connections need two minutes and 5 GB of memory.
//
//	go test ./proxy/relay -run '^$' -bench Scale -benchtime 1x -v
func BenchmarkScale(b *testing.B) {
	for _, size := range []struct{ clients, loops int }{{9000, 2}, {100_000, 4}, {1_000_000, 32}} {
		b.Run(fmt.Sprintf("clients=%d/loops=%d", size.clients, size.loops), func(b *testing.B) {
			if os.Getenv("GOGC") == "" {
				defer debug.SetGCPercent(debug.SetGCPercent(50)) // as package limits sets it
			}
			b.Log("All times are estimates: CPU time of the real code, plus measured costs for the kernel.")
			for b.Loop() {
				simulate(b, size.clients, size.loops, relay.ThreadTime, func(p phase) { b.Log(p) })
			}
		})
	}
}

func TestLongALargeEdgeStaysSpreadAndItsTurnsStayShort(t *testing.T) {
	t.Parallel()
	const clients, loops = 12_000, 4
	synctest.Test(t, func(t *testing.T) {
		// Without CPU time a turn is the sum of its system calls, whatever the host does.
		simulate(t, clients, loops, func() time.Duration { return 0 }, func(p phase) {
			if p.longestTurn > 15*time.Millisecond || p.most > clients/loops*5/4 {
				t.Error(p)
			}
		})
	})
}

// phase is the result of one event in the life of the edge.
type phase struct {
	name, note   string
	took         time.Duration
	longTurn     time.Duration // the 99th percentile
	longestTurn  time.Duration
	fewest, most int // pairs of a loop afterwards
}

func (p phase) String() string {
	return fmt.Sprintf("%-9s takes %8.3f s, turns p99 %4.1f ms, longest %5.1f ms, %d to %d pairs in a loop%s",
		p.name, p.took.Seconds(), p.longTurn.Seconds()*1000, p.longestTurn.Seconds()*1000, p.fewest, p.most, p.note)
}

func simulate(t testing.TB, clients, loops int, cpu func() time.Duration, report func(phase)) {
	e := newEdge(t, loops, cpu)
	run := func(name string, wantClients int, f func() (note string)) {
		began := e.Now
		e.Turns, e.Delivered = nil, 0
		p := phase{name: name, note: f(), fewest: clients}
		slices.Sort(e.Turns)
		p.took, p.longTurn, p.longestTurn = e.Now-began, e.Turns[len(e.Turns)*99/100], e.Turns[len(e.Turns)-1]
		total := 0
		for _, l := range e.Relay.LoopStats() {
			p.fewest, p.most, total = min(p.fewest, l.Pairs), max(p.most, l.Pairs), total+l.Pairs
		}
		if active := e.listener.Stats().Active; total != wantClients || active != wantClients {
			t.Fatalf("%s: the loops have %d pairs and the listener %d connections, want %d", name, total, active, wantClients)
		}
		report(p)
	}
	quarter := clients / nodes
	run("storm", clients, func() string { return e.storm(clients, func(i int) (id, node int) { return i, i % nodes }) })
	run("rest", clients, e.rest)
	run("broadcast", clients, e.broadcast)
	run("rest", clients, e.rest)
	run("drain", clients-quarter, e.drain)
	run("return", clients, func() string {
		return e.storm(quarter, func(i int) (id, node int) { return i * nodes, 1 + i%(nodes-1) })
	})
	run("rebalance", clients, e.rebalance)
	run("upgrade", clients, func() (note string) {
		e, note = e.upgrade(newEdge(t, loops, cpu), cpu)
		return note
	})
	run("timeouts", 0, func() string { e.Pass(idleTimeout + time.Second); return "" })
}

// edge is a process with one listener for MQTT over TLS, and one upstream.
type edge struct {
	*relay.Machine
	t           testing.TB
	began       time.Time
	listener    *proxy.Listener
	pool        *balancer.Pool
	coordinator *maintenance.Coordinator
	lastID      uint64
}

// alone is the gossip cluster of an edge that is no member.
type alone struct{}

func (alone) Members() []maintenance.Member { return nil }
func (alone) Send(string, []byte)           {}

func newEdge(t testing.TB, loops int, cpu func() time.Duration) *edge {
	e := &edge{Machine: relay.NewMachine(t, loops, cpu), t: t, began: time.Now(), pool: balancer.New("emqx", balancer.Options{})}
	var all []balancer.Endpoint
	for i := range nodes {
		all = append(all, balancer.Endpoint{Addr: address(i), Weight: 1})
	}
	e.pool.Update(all)
	log, path := slog.New(slog.DiscardHandler), new(datapath.Path)
	settings := &proxy.Settings{Protocol: proxy.MQTT, Arrived: func(a served.Arrival) { e.coordinator.Arrived(a, e.time()) }}
	settings.Route = proxy.Route{Name: "emqx", Upstream: e.pool}
	e.listener = proxy.NewListener("mqtts", e.Relay, nil, log, settings)
	e.coordinator = maintenance.New(maintenance.Options{
		Store: records.New("edge"), Path: path, Peers: alone{}, Random: rand.New(rand.NewPCG(1, 2)), Log: log,
		Process: func() maintenance.Process { return maintenance.Process{} }, Save: func() error { return nil },
	})
	e.coordinator.Configure(func() {
		path.Configure(datapath.Config{
			Upstreams: map[string]datapath.Upstream{"emqx": {Pool: e.pool, Inventory: discovery.NewInventory(e.pool, discovery.State{})}},
			Listeners: map[string]datapath.Listener{"mqtts": {Proxy: e.listener, Settings: settings}},
		})
	}, e.time())
	return e
}

func address(node int) string { return fmt.Sprintf("192.0.2.%d:1883", 1+node) }

func (e *edge) time() time.Time { return e.began.Add(e.Now) }

func (e *edge) must(err error) {
	if err != nil {
		e.t.Fatal(err)
	}
}

// storm connects n clients at once. They enter the listener as in an upgrade, because the real setup needs sockets.
func (e *edge) storm(n int, client func(i int) (id, node int)) string {
	key := record.SavedKey{Secret: make([]byte, 32), IV: make([]byte, 12)}
	m := proxy.SavedConn{
		Listener: "mqtts", Upstream: "emqx", Protocol: proxy.MQTT, Peer: netip.MustParseAddrPort("198.51.100.1:50000"),
		TLS: &proxy.SavedTLS{Version: tls.VersionTLS13, Cipher: tls.TLS_AES_128_GCM_SHA256}, MQTT: new(mqtt.SavedFollower),
		Pair: relay.Saved{Idle: idleTimeout, Client: relay.SavedSide{TLS: &record.Saved{Read: key, Write: key, MaxPayload: record.MaxPayload}}},
	}
	i := 0
	e.Connect(n, func(loop int) {
		id, node := client(i)
		i, e.lastID = i+1, e.lastID+1
		m.ID, m.Saved, m.Endpoint, m.Pair.Loop = e.lastID, time.Now(), address(node), loop
		m.Connect = &proxy.SavedConnect{ClientID: fmt.Sprintf("device-%07d", id), Level: mqtt.Level5, Persistent: true}
		e.must(e.listener.Adopt(proxy.Adoption{Saved: m, Pool: e.pool, Files: e.Open()}))
	})
	e.Finish()
	return ""
}

// rest lasts until the sweep has freed the keys of all pairs.
func (e *edge) rest() string {
	const d = 10 * time.Second
	before := heap()
	e.Pass(d)
	clients := uint64(e.Relay.Live())
	return fmt.Sprintf("; %.1f %% of one core; heap %d bytes for each client before, %d after", 100*e.Busy().Seconds()/d.Seconds(), before/clients, heap()/clients)
}

func heap() uint64 {
	runtime.GC()
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return s.HeapAlloc
}

// broadcast sends a PUBLISH of 128 bytes to every client.
func (e *edge) broadcast() string {
	e.Broadcast(append([]byte{0x30, 126, 0, 1, 't'}, make([]byte, 123)...))
	e.Finish()
	if n := e.Relay.Live(); e.Delivered != n || e.listener.Stats().MessagesOut != uint64(n) {
		e.t.Fatalf("%d of %d clients got the broadcast, and %d messages were counted", e.Delivered, n, e.listener.Stats().MessagesOut)
	}
	return fmt.Sprintf("; %v for each client", e.Busy()/time.Duration(e.Delivered))
}

// drain closes the clients of the first node at once. In reality the loops begin while the reconciler still works.
func (e *edge) drain() string {
	step := e.Measure(func() {
		_, err := e.coordinator.Drain(intent.Target{Endpoint: address(0)}, intent.How{Over: new(time.Duration(0))}, e.time())
		e.must(err)
	})
	e.Finish()
	e.Pass(step)
	return fmt.Sprintf("; the reconciler's step %v", step.Round(time.Millisecond))
}

// rebalance moves clients back to the first node.
func (e *edge) rebalance() string {
	clients := e.Relay.Live()
	_, err := e.coordinator.Enable(intent.Target{Endpoint: address(0)}, false, e.time())
	e.must(err)
	longest := e.Measure(func() {
		_, _, err := e.coordinator.Rebalance("emqx", intent.How{Over: new(rebalanceFor)}, e.time())
		e.must(err)
	})
	for end := e.Now + rebalanceFor + time.Second; e.Now < end; {
		longest = max(longest, e.Measure(func() { e.coordinator.Step(e.time()) }))
		e.Finish()
		e.storm(clients-e.Relay.Live(), func(int) (id, node int) { return int(e.lastID), 0 })
		e.Pass(250 * time.Millisecond)
	}
	if n := e.pool.Connections(address(0)); n != int64(clients/nodes) {
		e.t.Fatalf("the first node has %d of %d clients after a rebalance", n, clients)
	}
	return fmt.Sprintf("; the reconciler's longest step %v", longest.Round(time.Millisecond))
}

// upgrade hands all connections over to the next process and returns it. Nothing overlaps, although in reality the next process decodes a
// batch while this one encodes it.
func (e *edge) upgrade(next *edge, cpu func() time.Duration) (*edge, string) {
	next.Reserve(e.Relay.Live())
	next.Pass(e.Now)
	batches, stop := detachInBatches(e.listener, cpu)
	defer stop()
	var wire bytes.Buffer
	encoder, decoder := gob.NewEncoder(&wire), gob.NewDecoder(&wire)
	var longestPause time.Duration
	for left := e.Relay.Live(); left > 0; left = e.Relay.Live() {
		batches <- batch{}
		for e.Detaching() < min(left, upgradeBatch) {
			runtime.Gosched()
		}
		pause := e.Finish()
		b := <-batches
		passing := next.Measure(func() {
			for _, c := range b.detached {
				a := proxy.Adoption{Pool: next.pool, Files: next.Open()}
				e.must(encoder.Encode(&c.Saved))
				e.must(decoder.Decode(&a.Saved))
				e.must(next.listener.Adopt(a))
			}
		}) + time.Duration(len(b.detached))*passCost
		releasing := e.Measure(func() {
			for _, c := range b.detached {
				c.Release()
			}
		})
		e.Pass(b.took + passing + releasing)
		next.Pass(e.Now - next.Now)
		longestPause = max(longestPause, pause+passing)
	}
	next.Finish()
	next.Turns = append(next.Turns, e.Turns...)
	return next, fmt.Sprintf("; a client pauses for at most %v", longestPause.Round(100*time.Microsecond))
}

type batch struct {
	detached []*proxy.Detached
	took     time.Duration // CPU time
}

// detachInBatches answers each value on the channel with the next batch. It needs a goroutine, because the handover waits for the loops.
func detachInBatches(l *proxy.Listener, cpu func() time.Duration) (batches chan batch, stop func()) {
	batches = make(chan batch)
	handover := proxy.NewHandover([]*proxy.Listener{l}, proxy.Receiver{Listeners: []string{"mqtts"}, Upstreams: []string{"emqx"}})
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		for range batches {
			before := cpu()
			detached := handover.Next(upgradeBatch)
			batches <- batch{detached, cpu() - before}
		}
	}()
	return batches, func() { close(batches) }
}

package exhook_test

import (
	"container/heap"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

const (
	connectTimeout = 10 * time.Second // How long a device waits for its CONNACK, as in the benchmark.
	worldTick      = 10 * ms
)

// outcome is what the devices of a site have seen.
type outcome struct {
	logins, authenticated, served int // A login is served if it was authenticated, and ended within connectTimeout.
	messages, filtered            int
	took                          time.Duration // The sum for the logins that were served.
}

func (o outcome) inTime() bool   { return o.authenticated == o.logins && o.filtered == o.messages }
func (o outcome) flawless() bool { return o.inTime() && o.served == o.logins }

// hookProxy is what an EMQX node calls.
type hookProxy interface {
	call(c *modelCall)
	tick()
}

// modelCall is one call of a device.
type modelCall struct {
	hook   hook.Hook
	device int
	work   time.Duration
	done   func(answered bool)
}

// world runs a modelSite as a sequence of events in one goroutine, which is many times cheaper than gRPC clients and servers.
type world struct {
	site    modelSite
	now     time.Duration
	events  eventHeap
	added   int
	servers []*modelServer
	proxies []hookProxy
	devices int
	open    int // The logins and messages that have no result yet.
	outcome outcome
}

func (s modelSite) run(t *testing.T, newProxy func(*testing.T, *world) hookProxy) outcome {
	w := &world{site: s}
	synctest.Test(t, func(t *testing.T) {
		for range s.servers {
			w.servers = append(w.servers, &modelServer{world: w, idle: s.workers})
		}
		for range s.sidecars {
			w.proxies = append(w.proxies, newProxy(t, w))
		}
		w.at(0, w.tick)
		w.at(worldTick, func() { w.arrive(rand.New(rand.NewPCG(s.seed, 1))) })
		for len(w.events) > 0 {
			e := heap.Pop(&w.events).(*event)
			time.Sleep(e.at - w.now)
			w.now = e.at
			e.run()
		}
	})
	return w.outcome
}

func (w *world) at(at time.Duration, run func()) {
	w.added++
	heap.Push(&w.events, &event{at, w.added, run})
}

// soon runs a function after the present event.
func (w *world) soon(run func()) { w.at(w.now, run) }

func (w *world) tick() {
	synctest.Wait() // The upstreams have then asked for everything that is due.
	for _, p := range w.proxies {
		p.tick()
	}
	if w.now < w.site.length || w.open > 0 {
		w.at(w.now+worldTick, w.tick)
	}
}

// arrive starts a login or a message, and schedules the next one. It draws all their work, so that the proxy has no influence on that.
func (w *world) arrive(random *rand.Rand) {
	s, counts := &w.site, &w.outcome
	if w.now < s.warmUp {
		counts = new(outcome)
	}
	proxy, device := w.proxies[random.IntN(len(w.proxies))], w.devices
	w.devices++
	newCall := func(h hook.Hook) *modelCall {
		return &modelCall{hook: h, device: device, work: time.Duration(float64(s.work[h]) * (1 + s.jitter*(2*random.Float64()-1)))}
	}
	w.open++
	if random.Float64() < s.messages {
		w.publish(proxy, newCall(hook.MessagePublish), counts)
	} else {
		l := &modelLogin{world: w, proxy: proxy, counts: counts, began: w.now}
		for _, h := range s.login {
			l.calls = append(l.calls, newCall(h))
		}
		counts.logins++
		l.next()
	}
	if next := w.now + time.Duration(random.ExpFloat64()/s.rateAt(w.now)*float64(time.Second)); next < s.length {
		w.at(next, func() { w.arrive(random) })
	}
}

func (w *world) publish(proxy hookProxy, c *modelCall, counts *outcome) {
	counts.messages++
	c.done = func(answered bool) {
		w.open--
		if answered {
			counts.filtered++
		}
	}
	proxy.call(c)
}

// modelLogin calls hooks as EMQX does. After a failed authentication, only client.connack follows. Other failures only cost time.
type modelLogin struct {
	world   *world
	proxy   hookProxy
	counts  *outcome
	began   time.Duration
	calls   []*modelCall // Those that are still to be made.
	refused bool
}

func (l *modelLogin) next() {
	for l.refused && len(l.calls) > 0 && l.calls[0].hook != hook.ClientConnack {
		l.calls = l.calls[1:]
	}
	if len(l.calls) == 0 {
		l.end()
		return
	}
	c := l.calls[0]
	l.calls = l.calls[1:]
	c.done = func(answered bool) {
		l.refused = l.refused || !answered && c.hook == hook.ClientAuthenticate
		l.next()
	}
	l.proxy.call(c)
}

func (l *modelLogin) end() {
	w := l.world
	w.open--
	if l.refused {
		return
	}
	l.counts.authenticated++
	if took := w.now - l.began; took < connectTimeout {
		l.counts.served++
		l.counts.took += took
	}
}

// modelServer behaves like grpcio: calls wait in one line, a call that is canceled there costs nothing, and one that has begun runs to its end.
type modelServer struct {
	world *world
	idle  int
	line  []*job
}

// job is a call at a server.
type job struct {
	work     time.Duration
	respond  func()
	canceled bool
}

func (s *modelServer) add(j *job) {
	s.line = append(s.line, j)
	s.work()
}

func (s *modelServer) work() {
	for s.idle > 0 && len(s.line) > 0 {
		j := s.line[0]
		if s.line = s.line[1:]; j.canceled {
			continue
		}
		s.idle--
		s.world.at(s.world.site.change.end(s.world.now, j.work), func() {
			s.idle++
			s.work()
			if !j.canceled {
				j.respond()
			}
		})
	}
}

type event struct {
	at    time.Duration
	order int
	run   func()
}

// eventHeap implements [heap.Interface].
type eventHeap []*event

func (h eventHeap) Len() int      { return len(h) }
func (h eventHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventHeap) Push(e any)   { *h = append(*h, e.(*event)) }

func (h eventHeap) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].order < h[j].order
}

func (h *eventHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

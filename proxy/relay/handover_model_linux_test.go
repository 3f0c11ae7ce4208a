package relay

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

var (
	firstSeed = flag.Uint64("handovers.seed", 0, "the first seed of TestLongSimulatedHandoversChangeNothing")
	seeds     = flag.Uint64("handovers.seeds", uint64(sized(15, 300)), "the number of its seeds")
)

// coverage counts in which states pairs were detached.
type coverage struct {
	mu    sync.Mutex
	count map[string]int
}

func (c *coverage) add(state string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count[state]++
}

// The test decides when each loop has a turn and how time passes, so a seed does the same each time.
func TestLongSimulatedHandoversChangeNothing(t *testing.T) {
	t.Parallel()
	seen := &coverage{count: make(map[string]int)}
	t.Run("seeds", func(t *testing.T) { // returns when all have ended
		for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel() // mostly it waits for the kernel, which tries again after 200 ms if a small buffer was full
				synctest.Test(t, func(t *testing.T) {
					w := newHandoverWorld(t, seed, seen, Options{Idle: time.Hour})
					defer w.close()
					for range 50 + w.rng.IntN(400) {
						w.act()
					}
					w.end()
				})
			})
		}
	})
	t.Log(seen.count)
	if *seeds < 300 {
		return
	}
	for _, state := range []string{
		"partial record", "unsent bytes", "half-closed", "half-closed by the relay", "graceful close", "bytes in a pipe", "reads to do", "resumed", "closed while detached", "stays: ending",
	} {
		if seen.count[state] == 0 {
			t.Errorf("no pair was detached in the state %q", state)
		}
	}
}

// handoverWorld is a pair with its peers, and two relays that carry it by turns.
type handoverWorld struct {
	t        *testing.T
	rng      *rand.Rand
	seen     *coverage
	relays   [2]*Relay
	at       int // the relay that has the pair
	pair     Pair
	follow   *mqtt.Follower
	peers    [2]*modelPeer
	counters Counters
	result   *Result
	reason   Reason // the first that was set
	told     bool   // Close or CloseGracefully was called
	graceful bool   // the client has to get the final packet
}

func newHandoverWorld(t *testing.T, seed uint64, seen *coverage, o Options) *handoverWorld {
	w := &handoverWorld{t: t, rng: rand.New(rand.NewPCG(seed, 16)), seen: seen, follow: new(mqtt.Follower)}
	for i := range w.relays {
		w.relays[i] = newRelay(t, 2)
		time.Sleep(time.Duration(w.rng.IntN(100)) * time.Second) // they are of different age
	}
	bulk := w.rng.IntN(5) == 0
	small := !bulk && w.rng.IntN(2) == 0
	var inner [2]*TLS
	for i := range w.peers {
		outer, near := tcpPair(t)
		if small {
			narrow(t, outer, near)
		}
		raw, err := outer.SyscallConn()
		must.Succeed(t, err)
		p := &modelPeer{t: t, seed: 3*seed + uint64(i), in: make([]byte, 1<<20)}
		p.fd, err = duplicate(raw)
		must.Succeed(t, err)
		must.Succeed(t, outer.Close())
		body := w.rng.IntN(1 << (1 + w.rng.IntN(15)))
		if bulk {
			body += 3 << 20
		}
		p.header = publish(0, string(make([]byte, body)))
		p.size = len(p.header)
		p.header = p.header[:p.size-body]
		w.peers[i] = p
		c, err := NewConn(near, nil)
		must.Succeed(t, err)
		inner[i] = &TLS{Conn: c}
		if !bulk {
			inner[i].rec, p.rec = tlsEnds(t, w.rng)
		}
	}
	w.peers[client].other, w.peers[upstream].other = w.peers[upstream], w.peers[client]
	w.peers[client].final = bye
	o.Follow, o.Counters, o.IdleClient = w.follow, &w.counters, w.rng.IntN(2) == 0
	var err error
	w.pair, err = w.relays[0].Add(asConn(inner[client]), asConn(inner[upstream]), o, w.done)
	must.Succeed(t, err)
	return w
}

// asConn returns c, or what is under it if it has no TLS.
func asConn(c *TLS) net.Conn {
	if c.rec == nil {
		return c.Conn
	}
	return c
}

func (w *handoverWorld) done(res Result) {
	if w.result != nil {
		w.t.Error("done was called twice")
	}
	w.result = &res
}

func (w *handoverWorld) close() {
	for _, p := range w.peers {
		p.close()
	}
	for _, r := range w.relays {
		r.Close()
	}
}

// step is one turn of a loop that does not run. It returns whether anything happened.
func (w *handoverWorld) step(l *loop, wait time.Duration) bool {
	l.now = l.relay.tickAt(time.Now())
	n := turn(l, wait)
	l.mu.Lock()
	n += len(l.inbox) + len(l.moreToRead)
	l.mu.Unlock()
	l.readInbox()
	l.continueReads()
	if l.now > l.lastTick {
		l.beginTick()
	}
	l.continueTick()
	w.noteReason()
	return n > 0
}

func (w *handoverWorld) noteReason() {
	if e := w.current().ending.Load(); e != nil && w.reason == "" {
		w.reason = e.reason
	}
}

func (w *handoverWorld) current() *loopPair { return w.pair.(*loopPair) }

// act does something at random.
func (w *handoverWorld) act() {
	p := w.peers[w.rng.IntN(2)]
	switch n := w.rng.IntN(100); {
	case n < 20:
		p.write(1 + w.rng.IntN(min(4*p.size, 1<<20)))
	case n < 40:
		p.flush(1 + w.rng.IntN(1<<w.rng.IntN(21)))
	case n < 55:
		p.read(1 + w.rng.IntN(1<<w.rng.IntN(21)))
	case n < 58:
		p.changeKey(w.rng.IntN(2) == 0)
	case n < 80:
		w.step(w.relays[w.at].loops[w.rng.IntN(2)], 0)
	case n < 82:
		w.transfer()
	case n < 92:
		w.handOver()
	case n < 94:
		if w.current().ending.Load() == nil {
			time.Sleep(time.Duration(w.rng.IntN(10_000)) * time.Millisecond)
		}
	case w.rng.IntN(20) > 0: // the rest ends something, which must not happen too soon
	case n < 97:
		p.finish()
		w.graceful = w.graceful && p == w.peers[client] // the endpoint may have ended within a packet
	case n < 99:
		w.tell(w.rng.IntN(4) > 0)
	case w.rng.IntN(4) == 0:
		p.reset()
	}
}

// tell closes the pair.
func (w *handoverWorld) tell(graceful bool) {
	w.graceful = graceful && (w.graceful || !w.told && !w.peers[upstream].finished)
	w.told = true
	if graceful {
		w.pair.CloseGracefully("told", []byte(bye), time.Hour)
		return
	}
	w.pair.Close("told")
}

// transfer gives the pair to the other loop of its relay, as shedByLoad does.
func (w *handoverWorld) transfer() {
	p := w.current()
	from := p.loop.Load()
	if !from.isRelaying(p) {
		return
	}
	for _, to := range from.relay.loops {
		if to != from {
			from.transfer(p, to)
			return
		}
	}
}

// detach asks for the pair, and lets the loops work until there is an answer.
func (w *handoverWorld) detach() DetachResult {
	var res DetachResult
	var answers sync.WaitGroup
	answers.Add(1)
	p := w.current()
	states := w.states(p)
	w.relays[w.at].detach(w.pair, &detachRequest{&res, &answers})
	for range 2 {
		for _, l := range w.relays[w.at].loops {
			l.readInbox()
		}
	}
	answers.Wait()
	w.noteReason()
	if res.Detached == nil {
		w.seen.add("stays: " + string(res.Stays))
		return res
	}
	for _, state := range states {
		w.seen.add(state)
	}
	return res
}

// states describes the pair for the coverage.
func (w *handoverWorld) states(p *loopPair) (all []string) {
	add := func(state string, is bool) {
		if is {
			all = append(all, state)
		}
	}
	for i := range p.sides {
		s := &p.sides[i]
		add("partial record", s.tls != nil && s.tls.records.Partial())
		add("unsent bytes", s.backlog != nil && len(s.backlog.pending) > 0)
		add("bytes in a pipe", s.backlog != nil && s.backlog.pipe != nil && s.backlog.pipe.n > 0)
		add("half-closed", s.readEnded)
		add("half-closed by the relay", s.writeEnded)
	}
	add("graceful close", p.pendingClose != nil)
	add("reads to do", p.inMoreToRead)
	return all
}

// handOver takes the pair to the other relay, or begins to.
func (w *handoverWorld) handOver() {
	d := w.detach().Detached
	if d == nil {
		return
	}
	if w.rng.IntN(4) == 0 {
		w.seen.add("resumed")
		if w.rng.IntN(20) == 0 {
			w.seen.add("closed while detached")
			w.tell(w.rng.IntN(2) == 0)
		}
		d.Resume()
		return
	}
	if w.rng.IntN(20) == 0 { // too late
		w.pair.Close("never")
	}
	w.release(d)
}

// release lets the other relay have the pair.
func (w *handoverWorld) release(d *Detached) {
	w.follow = mqtt.RestoreFollower(recoded(w.t, d.Follow.(*mqtt.Follower).Save()))
	s, fds := travelled(w.t, d)
	d.Release()
	w.at = 1 - w.at
	var err error
	w.pair, err = w.relays[w.at].Adopt(s, fds[client], fds[upstream], Options{Follow: w.follow, Counters: &w.counters}, w.done)
	must.Succeed(w.t, err)
}

// end lets both peers finish their packets and their streams, and checks the result.
func (w *handoverWorld) end() {
	for idle := 0; w.result == nil; idle++ {
		for _, p := range w.peers {
			if rest := p.sent % p.size; rest > 0 {
				p.write(p.size - rest)
			} else if !w.told || p.over {
				p.finish()
			}
			if p.flush(1<<20) || p.read(1<<20) {
				idle = 0
			}
		}
		for i, r := range w.relays {
			for _, l := range r.loops {
				wait := time.Duration(0)
				if idle > 5 && i == w.at {
					wait = time.Millisecond
				}
				if w.step(l, wait) {
					idle = 0
				}
			}
		}
		if w.rng.IntN(8) == 0 {
			w.handOver()
		}
		if idle > 20 && !w.graceful {
			time.Sleep(tick) // the rest ends with a deadline
		}
		if idle > 10_000 {
			w.t.Fatalf("the pair does not end: %+v", w.current().sides)
		}
	}
	w.check()
}

func (w *handoverWorld) check() {
	c, u, res := w.peers[client], w.peers[upstream], *w.result
	for _, p := range w.peers {
		p.readAll()
	}
	what := fmt.Sprintf("client sent %d and received %d, endpoint sent %d and received %d, result %+v", c.sent, c.received, u.sent, u.received, res)
	if res.Reason != w.reason {
		w.t.Errorf("the first reason was %s: %s", w.reason, what)
	}
	if res.FromClient != w.counters.FromClient.Load() || res.ToClient != w.counters.ToClient.Load() {
		w.t.Errorf("counters %d, %d: %s", w.counters.FromClient.Load(), w.counters.ToClient.Load(), what)
	}
	switch {
	case c.gone || u.gone:
		return
	case !w.told:
		want := Result{
			Reason: res.Reason, ClientSilence: res.ClientSilence, UpstreamSilence: res.UpstreamSilence,
			FromClient: uint64(c.sent), ToUpstream: uint64(c.sent), FromUpstream: uint64(u.sent), ToClient: uint64(u.sent),
		}
		if res != want || c.received != u.sent || u.received != c.sent || len(c.extra) > 0 {
			w.t.Error("something is missing: " + what)
		}
		if in, out := w.counters.MessagesFromClient.Load(), w.counters.MessagesToClient.Load(); in != c.messages() || out != u.messages() {
			w.t.Errorf("%d and %d messages: %s", in, out, what)
		}
	case w.graceful:
		if string(c.extra) != bye || res.ToClient != uint64(c.received+len(bye)) {
			w.t.Error("the final packet is missing: " + what)
		}
	}
}

package relay

import (
	"context"
	"crypto/tls"
	"errors"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/budget"
)

// tick is the unit of the relay's timestamps and timeouts. A timestamp is the number of ticks since Relay.began.
const tick = 100 * time.Millisecond

// noDeadline is the tick that means never.
const noDeadline = 0

// idleWakeTicks is the interval of periodic work that is not urgent. Other packages use the same interval, so that an idle process wakes
// up once for all of them; see package beat.
const idleWakeTicks = int64(beat.IdleInterval / tick)

// Reason says why a pair ended.
type Reason string

const (
	ClientClosed   Reason = "client_closed"   // the client ended its stream first
	UpstreamClosed Reason = "upstream_closed" // the endpoint ended its stream first
	ClientReset    Reason = "client_reset"    // the connection to the client broke
	UpstreamReset  Reason = "upstream_reset"  // the connection to the endpoint broke
	IdleTimeout    Reason = "idle_timeout"    // Options.Idle passed without bytes
	InternalError  Reason = "internal_error"  // a panic was recovered while handling this connection
)

// Options say how one [Pair] is relayed. The zero value relays until both ends have closed.
type Options struct {
	// Idle is how long the pair may carry nothing; zero means for ever. Its resolution is 100 ms.
	Idle time.Duration
	// IdleClient makes only bytes from the client restart the Idle timeout, as MQTT 5.0 section 3.1.2.10 requires of a server.
	IdleClient bool
	// Linger limits how long one direction may continue after the other has ended. Zero allows half-close: only Idle applies then.
	Linger time.Duration
	// Follow, if not nil, is shown the bytes of both directions before they are sent, in the order of sending.
	// [Pair.CloseGracefully] and the counting of messages need it. Only the pair may use it until the pair calls its done callback.
	Follow Follower
	// Counters, if not nil, count the bytes as they move. Many pairs may share one.
	Counters *Counters
}

// Result describes a pair that has ended.
type Result struct {
	Reason Reason
	Err    error // what broke, for ClientReset, UpstreamReset and InternalError
	// ClientSilence is how long the client had sent nothing when a side ended, or else when the pair was closed. Its resolution is 100 ms.
	ClientSilence time.Duration
	// UpstreamSilence is the same for the endpoint. It is 0 if the client was not accepting data, because backpressure then keeps
	// the endpoint's bytes from being read.
	UpstreamSilence time.Duration

	FromClient, ToUpstream uint64 // bytes of payload, client to endpoint
	FromUpstream, ToClient uint64 // bytes of payload, endpoint to client; the final packet of a graceful close counts as ToClient
}

// Pair is a client's connection and the connection to its endpoint, while the relay copies bytes between them.
type Pair interface {
	// Bytes returns how many bytes of payload came from the client and how many
	// went to it so far.
	Bytes() (fromClient, toClient uint64)
	// Close ends the pair for the given reason. A write in progress may take another second. Close does not wait. The done callback of
	// [Relay.Add] is called when both ends are closed. Only the first reason counts.
	//
	// Whenever a pair ends with unsent bytes for a peer, that peer gets a TCP reset.
	Close(why Reason)
	// CloseGracefully ends the pair for the given reason, and sends final (nil for nothing) as the last bytes to the client. It does so as
	// soon as the endpoint's stream is between two packets and no QoS 2 exchange is open. It waits for an open exchange until maxWait is
	// over or the endpoint has closed, and then at most another second for the packet boundary. After that it closes without final.
	//
	// Both peers get close_notify and FIN. What they send afterwards is read and dropped for at most a second, because closing a socket
	// with unread bytes sends a reset, which could destroy final. An endpoint that has not yet accepted all of the client's bytes gets five
	// seconds to do so.
	//
	// CloseGracefully does not wait; done is called as with Close. With repeated calls, the first reason, the first final and the earliest
	// deadline count. The reason stays even if a peer closes meanwhile. Close cuts a graceful close short. final must not change until done
	// is called; many pairs may share it. The resolution of time is 100 ms. Without Options.Follow, CloseGracefully is the same as Close.
	CloseGracefully(why Reason, final []byte, maxWait time.Duration)
}

// The indexes of the two sides of a pair. upstream is the endpoint's side.
const (
	client   = 0
	upstream = 1
)

// Relay carries pairs of connections. Create it with [New]; it works while [Relay.Run] runs.
type Relay struct {
	options   RelayOptions
	began     time.Time
	grace     graceTimes     // time limits for closing
	loops     []*loop        // empty in the portable implementation
	active    sync.WaitGroup // counts each [Pair], [Stream] and setup; Run waits for it
	livePairs atomic.Int64

	budget *budget.Budget

	// Used by the portable implementation:
	clock  atomic.Int64 // ticks since the start
	wheel  wheel[*portablePair]
	groups portableGroups

	serverConfig *tls.Config // Every handshake with a client begins with it.
}

// RelayOptions are for [New].
type RelayOptions struct {
	// Loops is the number of event loops on Linux. Zero selects the portable implementation, which is the only one
	// elsewhere. GOMAXPROCS should exceed Loops, because a busy loop keeps its Go processor (P) while it waits.
	Loops int
	// OnStall is called once for each turn (iteration) of a loop that is found still running after a second or more.
	OnStall func(loop int, since time.Duration)
	// Guard recovers the panics of a pair's [Follower] and [Rewriter], and the pair then ends with [InternalError]. If Guard is nil, a panic
	// ends the process.
	Guard *panics.Guard
}

// New returns a relay that carries nothing yet.
func New(o RelayOptions) (*Relay, error) {
	// began is rounded down, so that ticks coincide with the wake-ups of other packages.
	r := &Relay{options: o, began: beat.Last(beat.IdleInterval), grace: defaultGraceTimes(), budget: budget.New()}
	r.serverConfig = newServerConfig()
	r.clock.Store(r.tickAt(time.Now()))
	if err := r.openLoops(o.Loops); err != nil {
		return nil, err
	}
	return r, nil
}

// Close releases what New opened. Call it only if Run is never called.
func (r *Relay) Close() {
	for _, l := range r.loops {
		l.close()
	}
}

// Run serves the relay's connections. Once ctx has ended, the caller must add no more, and close those that are still open. Run returns
// when they have all ended.
func (r *Relay) Run(ctx context.Context) error {
	t := time.NewTicker(tick)
	defer t.Stop()
	var loops sync.WaitGroup
	for _, l := range r.loops {
		loops.Go(l.run)
	}
	watch := watchdog{relay: r}
	done := ctx.Done()
	drained := make(chan struct{})
	for {
		select {
		case <-t.C:
			if len(r.loops) > 0 {
				untilNextCheck := watch.check() // Loops count their own ticks, so just look for stuck ones.
				t.Reset(untilNextCheck)
				continue
			}
			now := r.tickAt(time.Now())
			r.clock.Store(now)
			r.wheel.advance(now)
			r.groups.tick()
		case <-done:
			done = nil
			go func() {
				r.active.Wait()
				close(drained)
			}()
		case <-drained:
			for _, l := range r.loops {
				l.stop()
			}
			loops.Wait()
			r.groups.end()
			return nil
		}
	}
}

// Guard returns [RelayOptions].Guard, for other code that works for the relay's connections.
func (r *Relay) Guard() *panics.Guard { return r.options.Guard }

// tickAt converts a time to the unit of all timestamps and deadlines.
func (r *Relay) tickAt(now time.Time) int64 { return int64(now.Sub(r.began) / tick) }

// Stuck returns the duration of the longest current turn of any loop, or zero if that is below one second.
func (r *Relay) Stuck() time.Duration {
	longest := time.Duration(0)
	for _, l := range r.loops {
		longest = max(longest, r.stuck(l))
	}
	return longest
}

// Live returns how many pairs are carried. Streams do not count.
func (r *Relay) Live() int { return int(r.livePairs.Load()) }

// LoopStats describe an event loop.
type LoopStats struct {
	Pairs int
	Busy  time.Duration // how long it has worked, up to its latest tick
}

// LoopStats describes each event loop. The portable implementation has none.
func (r *Relay) LoopStats() []LoopStats {
	all := make([]LoopStats, len(r.loops))
	for i, l := range r.loops {
		all[i] = l.stats()
	}
	return all
}

var errNotRelayConn = errors.New("relay: the connection is neither a *relay.Conn nor a *relay.TLS or *tls.Conn over one")

// Go starts f, the setup of a connection, which is the code that runs before [Relay.Add] or [Group.Add]. f may run in an event loop, so it
// may block only in the methods of c and of connections that c.Dial returns. [Conn.Abort] ends such waits.
func (r *Relay) Go(c *Conn, f func()) {
	r.active.Add(1)
	r.budget.AddStarting(1)
	if !c.inLoop() {
		c.waitTimes = new(Waits)
		go func() {
			defer r.active.Done()
			defer r.budget.AddStarting(-1)
			f()
		}()
		return
	}
	c.socket.loop.post(message{conn: c, task: f})
}

// Add takes ownership of both connections and relays between them. Each is a [*Conn], or a [*TLS] or *tls.Conn over
// one with its handshake complete. Add calls done exactly once, from another goroutine, after both are closed; done
// must not block. If Add returns an error, it has taken neither connection and does not call done.
func (r *Relay) Add(client, upstream net.Conn, o Options, done func(Result)) (Pair, error) {
	c, ok := unwrapConn(client)
	u, ok2 := unwrapConn(upstream)
	if !ok || !ok2 {
		return nil, errNotRelayConn
	}
	if len(r.loops) > 0 {
		return r.addToLoop(c, u, o, done)
	}
	return r.addPortable(c, u, o, done), nil
}

// pairState is the part of a pair that the event loops and the portable implementation have in common.
type pairState struct {
	options pairOptions
	done    func(Result)

	fromClient, toUpstream atomic.Uint64
	fromUpstream, toClient atomic.Uint64

	ending atomic.Pointer[ending] // why the pair ends; only the first value is stored
}

// pairOptions are Options in a compact form, since each pair has them.
type pairOptions struct {
	counters     *Counters
	idle, linger int32 // in ticks; 0 means no limit; the sign of idle stores Options.IdleClient
}

func (o *pairOptions) idleTicks() int64 { return max(int64(o.idle), -int64(o.idle)) }

func (o *pairOptions) onlyClientResetsIdle() bool { return o.idle < 0 }

type ending struct {
	reason  Reason
	err     error
	silence silences // If silence.client is unknownSilence, neither value is known.
}

// silences has the ClientSilence and the UpstreamSilence of a [Result].
type silences struct{ client, upstream time.Duration }

// unknownSilence means that the silences were not measured when the ending was stored, for example because another goroutine called Close.
const unknownSilence = -1

func newPairState(o Options, done func(Result)) pairState {
	t := pairOptions{counters: o.Counters}
	if o.Idle > 0 {
		t.idle = int32(min(timeoutTicks(o.Idle), math.MaxInt32))
		if o.IdleClient {
			t.idle = -t.idle
		}
	}
	if o.Linger > 0 {
		t.linger = int32(min(timeoutTicks(o.Linger), math.MaxInt32))
	}
	return pairState{options: t, done: done}
}

// Bytes implements Pair.
func (p *pairState) Bytes() (fromClient, toClient uint64) {
	return p.fromClient.Load(), p.toClient.Load()
}

// EndedByUpstream reports whether the endpoint of a pair has closed or reset its connection before anything else has ended the pair.
func EndedByUpstream(p Pair) bool {
	relayed, ok := p.(interface{ firstEnding() *ending })
	if !ok {
		return false
	}
	e := relayed.firstEnding()
	return e != nil && (e.reason == UpstreamClosed || e.reason == UpstreamReset)
}

func (p *pairState) firstEnding() *ending { return p.ending.Load() }

// setReason records why the pair ends, unless that is known already.
func (p *pairState) setReason(why Reason, err error) {
	p.setEnding(ending{reason: why, err: err, silence: silences{client: unknownSilence}})
}

func (p *pairState) setEnding(e ending) {
	if p.ending.Load() == nil {
		p.ending.CompareAndSwap(nil, new(e))
	}
}

// result returns the Result of a pair that has ended. It uses silence only if the ending has no silences of its own.
func (p *pairState) result(silence silences) Result {
	e := p.ending.Load()
	if e.silence.client != unknownSilence {
		silence = e.silence
	}
	return Result{
		Reason: e.reason, Err: e.err, ClientSilence: silence.client, UpstreamSilence: silence.upstream,
		FromClient: p.fromClient.Load(), ToUpstream: p.toUpstream.Load(),
		FromUpstream: p.fromUpstream.Load(), ToClient: p.toClient.Load(),
	}
}

// timeoutTicks converts a timeout to ticks. It rounds up and adds one, since part of the current tick is over.
func timeoutTicks(d time.Duration) int64 { return int64((d+tick-1)/tick) + 1 }

// expiryTick returns the tick at which the idle timeout or the linger time ends, or noDeadline. The arguments are ticks too.
func (p *pairState) expiryTick(lastClient, lastUpstream, lingerUntil int64) int64 {
	switch idle := p.options.idleTicks(); {
	case p.options.onlyClientResetsIdle():
		return earlier(lingerUntil, lastClient+idle)
	case idle > 0:
		return earlier(lingerUntil, max(lastClient, lastUpstream)+idle)
	}
	return lingerUntil
}

// earlier returns the earlier of two deadlines.
func earlier(a, b int64) int64 {
	if a == noDeadline || b != noDeadline && b < a {
		return b
	}
	return a
}

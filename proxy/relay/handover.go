package relay

import (
	"errors"
	"math"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// How an upgrade hands a [Pair] over to the next process: the old process calls [Relay.Detach], and the new one [Relay.Adopt]. Only event
// loops can do that.

// Saved is the relay's state of a pair, for another process. The caller of [Relay.Add] has to pass its own state separately. Saved contains
// TLS secrets. Fields are only ever added, because the other process may be another version.
type Saved struct {
	Client, Upstream SavedSide

	FromClient, ToUpstream uint64 // as in Result
	FromUpstream, ToClient uint64

	Idle       time.Duration // as in Options
	IdleClient bool
	Linger     time.Duration

	// SuspendedUserTimeout is the TCP_USER_TIMEOUT to restore when the client's receive window opens; 0 if the option is not suspended.
	SuspendedUserTimeout time.Duration

	LingerLeft time.Duration  // how long the pair may still go on after a direction has ended; 0 if that is not limited
	Graceful   *SavedGraceful // nil unless a graceful close waits
	Reason     Reason         // why the pair will end; "" if that is not known yet
	Loop       int            // index of the event loop
}

// SavedSide is one side of a [Saved] pair.
type SavedSide struct {
	TLS       *record.Saved // nil for plain TCP
	Unsent    []byte        // bytes still to be sent; already encrypted if TLS is used
	Uncounted uint64        // bytes of payload in Unsent, which are not counted as sent yet
	Silence   time.Duration // since bytes last came

	Ended       bool // the peer has ended its stream
	CloseNotify bool // close_notify was sent
	Finished    bool // FIN was sent
	Unfollowed  bool // the pair's packet parser (Follower) has given up on this side
}

// SavedGraceful is a pending [Pair.CloseGracefully].
type SavedGraceful struct {
	Final        []byte        // the last packet for the client
	Left         time.Duration // until its deadline
	BoundaryOnly bool          // it waits only for a packet boundary, no longer for QoS 2 exchanges
}

// Stay is the reason why a pair cannot be detached, and so stays in this process. StaysTLS means "stays because of TLS".
type Stay string

const (
	StaysTLS    Stay = "tls"    // crypto/tls encrypts it, and cannot export its state
	StaysEnding Stay = "ending" // it is closing; if a graceful close has only just been requested, a retry may succeed
	StaysSystem Stay = "system" // its relay has no event loops, as on systems other than Linux
)

// DetachResult is what [Relay.Detach] did with a pair. The zero value means that the pair has ended, or is detached already.
type DetachResult struct {
	Detached *Detached // nil if the pair stays
	Stays    Stay      // why it stays
}

// Detached is a pair that the relay has stopped carrying: nothing is read or written. Exactly one of Resume, Release, Split and
// Close must be called, once. Until then [Relay.Run] waits for the pair.
type Detached struct {
	// Saved shares memory with the pair, so do not use it after Resume.
	Saved Saved
	// Follow is the pair's Options.Follow. It may be used until Resume.
	Follow Follower
	// Client and Upstream are the descriptors. They still belong to the relay.
	Client, Upstream int

	pair *loopPair
}

// Resume makes the relay carry the pair again, as if nothing had happened. Calls of Close and CloseGracefully meanwhile
// take effect now.
func (d *Detached) Resume() { d.pair.resume() }

// Release forgets a pair that another process has adopted. It closes the descriptors without ending the connections. The done
// callback is not called. Close and CloseGracefully have no effect on the pair any more.
func (d *Detached) Release() { d.pair.release() }

// Close ends the pair without sending anything, since another process may have continued its streams. The done callback
// is called as after [Pair.Close].
func (d *Detached) Close(why Reason) { d.pair.closeSilently(why) }

// Detach stops carrying the pairs, and returns a result for each. It waits for the event loops, so it must not be called
// from one.
func (r *Relay) Detach(pairs []Pair) []DetachResult {
	results := make([]DetachResult, len(pairs))
	var pending sync.WaitGroup
	pending.Add(len(pairs))
	for i, p := range pairs {
		r.detach(p, &detachRequest{&results[i], &pending})
	}
	pending.Wait()
	return results
}

type detachRequest struct {
	result  *DetachResult
	pending *sync.WaitGroup
}

func (d *detachRequest) done(res DetachResult) {
	*d.result = res
	d.pending.Done()
}

// Adopt carries a pair that another process has detached and will release. Of o only Counters and Follow are used. Like
// [Relay.Add] it calls done exactly once, unless it returns an error. It takes ownership of the descriptors; after an error
// they are closed.
func (r *Relay) Adopt(s Saved, client, upstream int, o Options, done func(Result)) (Pair, error) {
	return r.adopt(s, client, upstream, o, done)
}

var (
	errNoLoops      = errors.New("relay: adopting a connection from another process requires event loops")
	errInvalidSaved = errors.New("relay: the saved connection state is invalid, or has an unsupported version")
)

// ticksToDuration converts a number of ticks (100 ms each). Negative numbers give 0.
func ticksToDuration(ticks int64) time.Duration {
	return time.Duration(min(max(ticks, 0), math.MaxInt32)) * tick
}

// durationToTicks is the inverse of ticksToDuration. It clamps invalid values so that no deadline overflows.
func durationToTicks(d time.Duration) int64 { return min(max(int64(d/tick), 0), math.MaxInt32/2) }

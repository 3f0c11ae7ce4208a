package relay

// A [Pair] copies bytes between a client and its endpoint (upstream). To give a connected client another endpoint, a live move must read
// and write both sockets itself. So it splits the pair into two [Stream] values, and later joins two streams into a pair again. This works
// only in event loops.

// CanSplit reports whether [Detached.Split] may be called. It is false if the pair has a reason to end, or if its [Follower] has lost
// the packet boundaries.
func (d *Detached) CanSplit() bool {
	return d.Saved.Reason == "" && !d.Saved.Client.Unfollowed && !d.Saved.Upstream.Unfollowed
}

// Split gives the sockets of a detached pair to g as two streams. Call it instead of [Detached.Release]; the pair's done callback is not
// called. The begin functions return the streams' handlers, as in [Group].Add. The streams first send the pair's unsent bytes.
//
// It returns the state that [Relay.Join] needs, with unsent bytes counted as sent.
func (d *Detached) Split(g Group, beginClient, beginUpstream func(Stream) Handler) Saved {
	s := d.Saved
	d.pair.split(g, [...]func(Stream) Handler{beginClient, beginUpstream})
	s.ToClient += s.Client.Uncounted
	s.ToUpstream += s.Upstream.Uncounted
	s.Client, s.Upstream = SavedSide{Silence: s.Client.Silence}, SavedSide{} // The client's idle time continues.
	return s
}

// Join makes a pair of two streams of one group. Call it from [GroupOptions].Turn. s has the byte counts and timeouts of the pair, as
// [Detached.Split] returns them; o and done are as for [Relay.Adopt]. The handlers of the streams get Ended with [ErrReleased].
//
// If a stream is ending, or crypto/tls still handles its records, Join returns nil and changes nothing.
func (r *Relay) Join(client, upstream Stream, s Saved, o Options, done func(Result)) Pair {
	return r.join([...]Stream{client, upstream}, s, o, done)
}

// HasLoops reports whether the relay has event loops, without which no pair can be detached.
func (r *Relay) HasLoops() bool { return len(r.loops) > 0 }

// FollowerOf returns Options.Follow of a pair in an event loop, and nil for all others. The caller must not feed it bytes.
func FollowerOf(p Pair) Follower {
	if p, ok := p.(interface{ follower() Follower }); ok {
		return p.follower()
	}
	return nil
}

package intent

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Reroute demands the eviction of the clients of a listener whose upstream has changed with a share.
type Reroute struct {
	Listener string
	Stamp    uint64 // It changes with the shares, and when the eviction is forced.
	Force    bool   // As in [How].
	// Undo are the shares to set, in this order, so that the clients can stay. It is empty if only the configuration file can do that.
	Undo []ShareOf

	targets, dropped []string // The upstreams that have a share, and those that have lost theirs.
	upstreams        names
	listeners        map[string]string // Their current names, by the former ones.
}

// ShareOf is the share of an upstream, in thousandths of a percent.
type ShareOf struct {
	Upstream string `json:"upstream"`
	Size     int    `json:"size"`
}

// Concerns reports whether the eviction applies to the clients of a listener. The connections of a renamed listener keep its former name.
func (r *Reroute) Concerns(listener string) bool {
	return listener == r.Listener || r.listeners[listener] == r.Listener
}

// Evicts reports whether a client that is connected to one upstream has to leave because it would now reach another. DecidedByShare says whether a share takes
// part in that decision.
//
// A client is evicted only to enter or leave the upstream of a share. Other changes of the routes apply when it connects again.
func (r *Reroute) Evicts(from, to string, decidedByShare bool) bool {
	isOwn := func(upstream string) bool { return r.upstreams.continues(upstream, from) }
	hasOtherUpstream := to != "" && !isOwn(to)
	if !hasOtherUpstream {
		return false
	}
	if slices.ContainsFunc(r.dropped, isOwn) { // Its upstream has lost its share.
		return true
	}
	if !decidedByShare {
		return false
	}
	leavesShare := slices.ContainsFunc(r.targets, isOwn)
	entersShare := slices.Contains(r.targets, to)
	return leavesShare || entersShare
}

// routing is the value of the local record of a listener that has or had shares. Its key is the name of the listener.
type routing struct {
	Shares   uint64   `json:"shares"`            // A hash of the routes with their shares in force.
	Targets  []string `json:"targets,omitempty"` // Their upstreams.
	Evicting bool     `json:"moving,omitempty"`  // Not all clients have been evicted since the shares changed.
	Dropped  []string `json:"dropped,omitempty"` // Upstreams that lost their share meanwhile.

	Sizes   []ShareOf `json:"sizes,omitempty"`   // The shares in force that a command can set.
	Earlier []ShareOf `json:"earlier,omitempty"` // Those from which the clients are being moved.
	Forced  bool      `json:"forced,omitempty"`
	// LastForce is the stamp of the latest command that has forced an eviction. It must not force a later one too.
	LastForce uint64 `json:"last_force,omitempty"`
}

// undo returns [Reroute].Undo. The shares that shrink come first, because their sum must never exceed 100 %.
func (r routing) undo() []ShareOf {
	sameRoutes := slices.EqualFunc(r.Earlier, r.Sizes, func(a, b ShareOf) bool { return a.Upstream == b.Upstream })
	if !sameRoutes || len(r.Dropped) > 0 {
		return nil
	}
	var shrinking, growing []ShareOf
	for i, earlier := range r.Earlier {
		switch current := r.Sizes[i]; {
		case earlier.Size < current.Size:
			shrinking = append(shrinking, earlier)
		case earlier.Size > current.Size:
			growing = append(growing, earlier)
		}
	}
	return append(shrinking, growing...)
}

// followShares ends the shares that the file has replaced, and begins an eviction for each listener whose shares have changed. It ends the eviction of a
// listener that has been removed, because its clients could not come back.
func (b *Book) followShares(upstreams names) error {
	err := b.endShares(upstreams, false)
	manual := b.shares(upstreams)
	for _, l := range b.View.Listeners {
		err = errors.Join(err, b.followRouting(l, manual, upstreams))
	}
	for _, r := range b.notes(kindRouting) {
		configured := slices.ContainsFunc(b.View.Listeners, func(l Listener) bool { return l.Name == r.Key })
		if !configured {
			err = errors.Join(err, b.dropNote(kindRouting, r.Key))
		}
	}
	return err
}

// followRouting begins an eviction if the shares in force on a listener differ from those that were last noted.
func (b *Book) followRouting(l Listener, manual map[Route]Share, upstreams names) error {
	before, noted := note[routing](b, kindRouting, l.Name)
	neverHadShares := !noted && len(l.Routes) == 0
	if neverHadShares {
		return nil
	}
	next := routingOf(l, manual)
	unchanged := noted && next.Shares == before.Shares
	if unchanged {
		if before.Evicting || slices.Equal(before.Sizes, next.Sizes) {
			return nil
		}
		before.Sizes = next.Sizes // A released version has written the note.
		return b.writeNote(kindRouting, l.Name, before)
	}
	next.LastForce = before.LastForce
	next.Earlier = before.Sizes
	if extendsEviction := before.Evicting && !slices.Equal(before.Earlier, next.Sizes); extendsEviction {
		next.Earlier = before.Earlier
	}
	next.Evicting = true
	next.Dropped = droppedUpstreams(before, next.Targets, upstreams)
	return b.writeNote(kindRouting, l.Name, next)
}

// routingOf returns the hash and the upstreams of the shares that are in force on a listener. A share that was set manually replaces that of the file.
func routingOf(l Listener, manual map[Route]Share) (current routing) {
	hash := xxhash.New()
	for _, r := range l.Routes {
		size := r.InFile
		if share, found := manual[Route{l.Name, r.Upstream}]; found && r.Settable {
			size = share.Size
		}
		fmt.Fprintf(hash, "%q %q %d\n", r.Name, r.Upstream, size)
		current.Targets = append(current.Targets, r.Upstream)
		if r.Settable {
			current.Sizes = append(current.Sizes, ShareOf{r.Upstream, size})
		}
	}
	current.Shares = hash.Sum64()
	return current
}

// droppedUpstreams returns the upstreams that have had a share since the last finished eviction, and are not among the current targets under any name.
func droppedUpstreams(before routing, targets []string, upstreams names) (dropped []string) {
	for _, earlier := range append(before.Targets, before.Dropped...) {
		stillHasShare := slices.ContainsFunc(targets, func(target string) bool { return upstreams.continues(target, earlier) })
		if !stillHasShare && !slices.Contains(dropped, earlier) {
			dropped = append(dropped, earlier)
		}
	}
	return dropped
}

// reroutes returns a reroute for each listener whose clients have not all been evicted since its shares changed.
func (b *Book) reroutes(upstreams names, listeners map[string]string) (all []Reroute) {
	for _, r := range b.notes(kindRouting) {
		v := decode[routing](r)
		if !v.Evicting {
			continue
		}
		reroute := Reroute{Listener: r.Key, Stamp: r.Stamp, targets: v.Targets, dropped: v.Dropped, upstreams: upstreams, listeners: listeners}
		reroute.Force = v.Forced
		reroute.Undo = v.undo()
		all = append(all, reroute)
	}
	return all
}

// FinishReroute notes that all clients of a listener have been evicted.
func (b *Book) FinishReroute(listener string) error {
	v, _ := note[routing](b, kindRouting, listener)
	v.Evicting = false
	v.Dropped = nil
	v.Earlier = nil
	v.Forced = false
	return b.writeNote(kindRouting, listener, v)
}

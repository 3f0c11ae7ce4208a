package intent

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Reroute demands an eviction after a listener's shares have changed. A share is the percentage of clients that a route sends to its
// upstream, so some connected clients now belong to a different upstream.
type Reroute struct {
	Listener string
	Stamp    uint64 // It changes with the shares, and when the eviction is forced.
	Force    bool   // Clients are evicted even if they have nowhere to go.
	// Undo are the previous shares. Setting them in this order cancels the eviction. It is empty if only the configuration file can do that.
	Undo []ShareOf

	targets, dropped    []string // The upstreams that have a share, and those that have lost theirs.
	formerUpstreamNames formerNames
	renamedListeners    map[string]string // The current names of listeners, by their former names.
}

// ShareOf is the share of an upstream, in thousandths of a percent.
type ShareOf struct {
	Upstream string `json:"upstream"`
	Size     int    `json:"size"`
}

// Concerns reports whether the eviction applies to the clients of a listener. The connections of a renamed listener keep its former name.
func (r *Reroute) Concerns(listener string) bool {
	return listener == r.Listener || r.renamedListeners[listener] == r.Listener
}

// Evicts reports whether a client that is connected to one upstream has to leave because it would now reach another. DecidedByShare says
// whether a share takes part in that decision.
//
// A client is evicted only to enter or leave the upstream of a share. Other changes of the routes apply when it connects again.
func (r *Reroute) Evicts(from, to string, decidedByShare bool) bool {
	isCurrentUpstream := func(upstream string) bool { return r.formerUpstreamNames.isOrWasNamed(upstream, from) }
	hasOtherUpstream := to != "" && !isCurrentUpstream(to)
	if !hasOtherUpstream {
		return false
	}
	if slices.ContainsFunc(r.dropped, isCurrentUpstream) { // Its upstream has lost its share.
		return true
	}
	if !decidedByShare {
		return false
	}
	leavesShare := slices.ContainsFunc(r.targets, isCurrentUpstream)
	entersShare := slices.Contains(r.targets, to)
	return leavesShare || entersShare
}

// routingState is the value of the local record of a listener that has or had shares. Its key is the name of the listener.
type routingState struct {
	Shares   uint64   `json:"shares"`            // Only a hash of the routes and their shares, to detect changes.
	Targets  []string `json:"targets,omitempty"` // The upstreams of those routes.
	Evicting bool     `json:"moving,omitempty"`  // Not all clients have been evicted since the shares changed.
	Dropped  []string `json:"dropped,omitempty"` // Upstreams that lost their share meanwhile.

	Sizes   []ShareOf `json:"sizes,omitempty"`   // The shares in force that a command can set.
	Earlier []ShareOf `json:"earlier,omitempty"` // Sizes before the change that began the eviction.
	Forced  bool      `json:"forced,omitempty"`
	// LastForce is the stamp of the latest command that has forced an eviction. It must not force a later one too.
	LastForce uint64 `json:"last_force,omitempty"`
}

// undo returns [Reroute].Undo. The shares that shrink come first, because their sum must never exceed 100 %.
func (r routingState) undo() []ShareOf {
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

// recordShareChanges ends the manual shares that the configuration file has overridden, and begins an eviction for each listener whose
// shares have changed. It ends the eviction of a removed listener, because its clients could not come back.
func (b *Book) recordShareChanges(upstreams formerNames) error {
	const fileJustLoaded = false // [Book.Configured] handles reloads.
	err := b.endOutdatedShares(upstreams, fileJustLoaded)
	manual := b.shares(upstreams)
	for _, l := range b.View.Listeners {
		err = errors.Join(err, b.recordRouting(l, manual, upstreams))
	}
	for _, r := range b.listLocal(kindRouting) {
		configured := slices.ContainsFunc(b.View.Listeners, func(l Listener) bool { return l.Name == r.Key })
		if !configured {
			err = errors.Join(err, b.deleteLocal(kindRouting, r.Key))
		}
	}
	return err
}

// recordRouting begins an eviction if the shares in force on a listener differ from those in its local record.
func (b *Book) recordRouting(l Listener, manual map[Route]Share, upstreams formerNames) error {
	before, found := readLocal[routingState](b, kindRouting, l.Name)
	neverHadShares := !found && len(l.Routes) == 0
	if neverHadShares {
		return nil
	}
	next := routingOf(l, manual)
	unchanged := found && next.Shares == before.Shares
	if unchanged {
		if before.Evicting || slices.Equal(before.Sizes, next.Sizes) {
			return nil
		}
		before.Sizes = next.Sizes // A stored record may lack Sizes.
		return b.writeLocal(kindRouting, l.Name, before)
	}
	next.LastForce = before.LastForce
	next.Earlier = before.Sizes
	isUndo := slices.Equal(before.Earlier, next.Sizes)
	if before.Evicting && !isUndo {
		next.Earlier = before.Earlier // After several changes during one eviction, an undo returns to the shares before the first.
	}
	next.Evicting = true
	next.Dropped = droppedUpstreams(before, next.Targets, upstreams)
	return b.writeLocal(kindRouting, l.Name, next)
}

// routingOf returns the hash and the upstreams of the shares that are in force on a listener. A share that was set manually replaces that
// of the file.
func routingOf(l Listener, manual map[Route]Share) (current routingState) {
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

// droppedUpstreams returns the upstreams that have had a share since the last finished eviction, and are not among the current targets
// under any name.
func droppedUpstreams(before routingState, targets []string, upstreams formerNames) (dropped []string) {
	for _, earlier := range append(before.Targets, before.Dropped...) {
		stillHasShare := slices.ContainsFunc(targets, func(target string) bool { return upstreams.isOrWasNamed(target, earlier) })
		if !stillHasShare && !slices.Contains(dropped, earlier) {
			dropped = append(dropped, earlier)
		}
	}
	return dropped
}

// reroutes returns a reroute for each listener whose clients have not all been evicted since its shares changed.
func (b *Book) reroutes(upstreams formerNames, listeners map[string]string) (all []Reroute) {
	for _, r := range b.listLocal(kindRouting) {
		v := decode[routingState](r)
		if !v.Evicting {
			continue
		}
		all = append(all, Reroute{
			Listener: r.Key, Stamp: r.Stamp, Force: v.Forced, Undo: v.undo(),
			targets: v.Targets, dropped: v.Dropped, formerUpstreamNames: upstreams, renamedListeners: listeners,
		})
	}
	return all
}

// FinishReroute records that all clients of a listener have been evicted.
func (b *Book) FinishReroute(listener string) error {
	v, _ := readLocal[routingState](b, kindRouting, listener)
	v.Evicting = false
	v.Dropped = nil
	v.Earlier = nil
	v.Forced = false
	return b.writeLocal(kindRouting, listener, v)
}

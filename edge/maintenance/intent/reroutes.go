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
	Stamp    uint64 // It changes with the shares.

	targets, dropped     []string
	upstreams, listeners map[string]string // Their current names, by the former ones.
}

// Concerns reports whether the clients of a listener are meant. They stay with the former name of a renamed one.
func (r *Reroute) Concerns(listener string) bool {
	return listener == r.Listener || r.listeners[listener] == r.Listener
}

// Evicts reports whether a client that is connected to one upstream has to leave because it would now reach another. ByShare says whether a share takes part in
// that decision.
//
// A client is evicted only to enter or leave the upstream of a share. Other changes of the routes apply when it connects again.
func (r *Reroute) Evicts(from, to string, byShare bool) bool {
	if renamed, found := r.upstreams[from]; found {
		from = renamed
	}
	if to == "" || to == from {
		return false
	}
	return slices.Contains(r.dropped, from) || byShare && (slices.Contains(r.targets, from) || slices.Contains(r.targets, to))
}

// routing is the value of the local record of a listener that has or had shares. Its key is the name of the listener.
type routing struct {
	Shares   uint64   `json:"shares"`            // A hash of the routes with their shares in force.
	Targets  []string `json:"targets,omitempty"` // Their upstreams.
	Evicting bool     `json:"moving,omitempty"`  // Not all clients have been evicted since the shares changed.
	Dropped  []string `json:"dropped,omitempty"` // Upstreams that lost their share meanwhile.
}

// followShares ends the shares that the file has replaced, and begins an eviction for each listener whose shares have changed.
func (b *Book) followShares(upstreams names) error {
	err := b.endShares(upstreams, false)
	byHand := b.shares(upstreams)
	for _, l := range b.View.Listeners {
		before, known := note[routing](b, kindRouting, l.Name)
		if !known && len(l.Routes) == 0 {
			continue
		}
		next, hash := routing{Evicting: true}, xxhash.New()
		for _, r := range l.Routes {
			size := r.InFile
			if s, set := byHand[Route{l.Name, r.Upstream}]; set && r.Settable {
				size = s.Size
			}
			fmt.Fprintf(hash, "%q %q %d\n", r.Name, r.Upstream, size)
			next.Targets = append(next.Targets, r.Upstream)
		}
		if next.Shares = hash.Sum64(); known && next.Shares == before.Shares {
			continue
		}
		for _, was := range append(before.Targets, before.Dropped...) {
			kept := slices.ContainsFunc(next.Targets, func(name string) bool { return slices.Contains(upstreams.all(name), was) })
			if !kept && !slices.Contains(next.Dropped, was) {
				next.Dropped = append(next.Dropped, was)
			}
		}
		err = errors.Join(err, b.writeNote(kindRouting, l.Name, next))
	}
	for _, r := range b.notes(kindRouting) {
		if !slices.ContainsFunc(b.View.Listeners, func(l Listener) bool { return l.Name == r.Key }) {
			err = errors.Join(err, b.dropNote(kindRouting, r.Key)) // Its clients could not come back.
		}
	}
	return err
}

func (b *Book) reroutes(upstreams names, listeners map[string]string) (all []Reroute) {
	for _, r := range b.notes(kindRouting) {
		v := decode[routing](r)
		if !v.Evicting {
			continue
		}
		reroute := Reroute{Listener: r.Key, Stamp: r.Stamp, targets: v.Targets, dropped: v.Dropped, upstreams: upstreams.current(), listeners: listeners}
		for _, dropped := range v.Dropped {
			if name, renamed := reroute.upstreams[dropped]; renamed {
				reroute.dropped = append(reroute.dropped, name)
			}
		}
		all = append(all, reroute)
	}
	return all
}

// FinishReroute notes that all clients of a listener have been evicted.
func (b *Book) FinishReroute(listener string) error {
	v, _ := note[routing](b, kindRouting, listener)
	v.Evicting, v.Dropped = false, nil
	return b.writeNote(kindRouting, listener, v)
}

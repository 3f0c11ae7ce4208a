package intent

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

const (
	// rebalanceTTL is how long an edge may take to learn of a rebalance. Released versions begin one whenever they first see its record.
	rebalanceTTL = time.Minute
	// maxRebalancePause is how much longer than planned a rebalance may take. It should not begin to evict clients when everybody has forgotten it.
	maxRebalancePause = time.Hour
	// cancelTTL is how long an edge may take to learn that a rebalance was canceled.
	cancelTTL = 24 * time.Hour
)

// Rebalance demands that the connections of an upstream are spread evenly over its endpoints.
type Rebalance struct {
	Upstream string
	// Rate is the number of connections to close in a second if the configuration asks for it. Otherwise it is 0, and the rest describes the command.
	Rate         int
	Over         time.Duration
	Stamp        uint64
	Force, Local bool // As in [How].
}

// rebalanceValue is the value of a [KindRebalance] record, whose key is the name of the upstream.
type rebalanceValue struct {
	Over  string `json:"over"`
	Force bool   `json:"force,omitempty"`
}

// rebalancing is the value of the local record of a rebalance that this edge has begun, because the eviction outlasts the record of the command.
type rebalancing struct {
	Stamp uint64        `json:"stamp"` // That of the command.
	Over  time.Duration `json:"over"`
	Force bool          `json:"force,omitempty"`
	Local bool          `json:"local,omitempty"`
	Done  bool          `json:"done,omitempty"`
}

// Rebalance spreads the connections of an upstream evenly over its endpoints, once.
func (b *Book) Rebalance(upstream string, how How) error {
	if u := b.View.Upstream(upstream); u == nil || u.Removed {
		return notFound("there is no upstream %.80q", upstream)
	}
	local := b.isLocal(how.Local)
	value := rebalanceValue{Over: how.OverOr(b.View.Over).String(), Force: how.Force}
	return b.commandRebalance(records.Record{Kind: KindRebalance, Key: upstream, Local: local, Value: encode(value), Until: b.Now.Add(rebalanceTTL)})
}

// commandRebalance writes the record of a command, with a later stamp than the rebalance that this edge has followed last.
func (b *Book) commandRebalance(r records.Record) error {
	begun, _ := note[rebalancing](b, kindRebalancing, r.Key)
	r.Stamp = begun.Stamp
	_, err := b.Store.Write(r, b.Now)
	return withRemedy(err, "rebalance", r.Local)
}

// CancelRebalance ends the manual rebalance of an upstream. It writes a deletion even if this edge has none, because another edge may.
// Released versions ignore the deletion once they have begun.
func (b *Book) CancelRebalance(upstream string, local bool) error {
	u := b.View.Upstream(upstream)
	if u == nil || u.Removed {
		return notFound("there is no upstream %.80q", upstream)
	}
	isAutomatic := func(r Rebalance) bool { return r.Upstream == upstream && r.Rate > 0 }
	if slices.ContainsFunc(b.rebalances(), isAutomatic) {
		return fmt.Errorf("upstream %s is rebalanced automatically: remove upstreams.%[1]s.rebalance, and run mqedge reload", upstream)
	}
	local = b.isLocal(local)
	for _, name := range b.names(kindUpstream).all(upstream) { // Other edges may still use a former name.
		if err := b.commandRebalance(deletion(KindRebalance, name, local, b.Now.Add(cancelTTL))); err != nil {
			return err
		}
	}
	return nil
}

// followRebalances begins the rebalances that are new, and ends those that are canceled or whose upstream has been removed or renamed. A new
// upstream that shares an endpoint with a removed one need not be the same, and the operator has not asked to move its clients.
func (b *Book) followRebalances() (err error) {
	for _, r := range b.list(KindRebalance) {
		begun, _ := note[rebalancing](b, kindRebalancing, r.Key)
		switch {
		case r.Stamp <= begun.Stamp: // This edge has already followed the command, or a later one.
		case r.Deleted:
			err = errors.Join(err, b.FinishRebalance(Rebalance{Upstream: r.Key, Stamp: r.Stamp}))
		case r.Applies(b.Now):
			err = errors.Join(err, b.beginRebalance(r))
		}
	}
	isGone := func(upstream string) bool {
		u := b.View.Upstream(upstream)
		return u == nil || u.Removed
	}
	return errors.Join(err, b.finishRebalancesOf(isGone))
}

// FinishRebalances ends all rebalances that this edge has begun.
func (b *Book) FinishRebalances() error {
	return b.finishRebalancesOf(func(string) bool { return true })
}

func (b *Book) finishRebalancesOf(selected func(upstream string) bool) (err error) {
	for _, r := range b.notes(kindRebalancing) {
		if begun := decode[rebalancing](r); !begun.Done && selected(r.Key) {
			err = errors.Join(err, b.FinishRebalance(Rebalance{Upstream: r.Key, Stamp: begun.Stamp}))
		}
	}
	return err
}

func (b *Book) beginRebalance(command records.Record) error {
	value := decode[rebalanceValue](command)
	over, invalid := time.ParseDuration(value.Over)
	if invalid != nil || over < 0 {
		over = b.View.Over
	}
	return b.writeRebalancing(command.Key, rebalancing{Stamp: command.Stamp, Over: over, Force: value.Force, Local: command.Local})
}

func (b *Book) writeRebalancing(key string, v rebalancing) error {
	until := b.Now.Add(min(v.Over, noteTTL) + maxRebalancePause)
	_, err := b.Store.Write(records.Record{Kind: kindRebalancing, Key: key, Local: true, Value: encode(v), Until: until}, b.Now)
	return err
}

// rebalances returns at most one rebalance for each upstream. A command adds nothing to automatic rebalancing, unless it is forced.
func (b *Book) rebalances() (all []Rebalance) {
	for _, u := range b.View.Upstreams {
		if u.Removed {
			continue
		}
		manual, running := b.manualRebalance(u.Name)
		forced := running && manual.Force
		if u.RebalanceRate > 0 && !forced {
			all = append(all, Rebalance{Upstream: u.Name, Rate: u.RebalanceRate})
			continue
		}
		if running {
			all = append(all, manual)
		}
	}
	return all
}

// manualRebalance returns the latest rebalance that was begun for an upstream, and reports whether it is still running.
func (b *Book) manualRebalance(upstream string) (latest Rebalance, running bool) {
	v, begun := note[rebalancing](b, kindRebalancing, upstream)
	return Rebalance{Upstream: upstream, Over: v.Over, Stamp: v.Stamp, Force: v.Force, Local: v.Local}, begun && !v.Done
}

// FinishRebalance notes that a rebalance has done what it can.
func (b *Book) FinishRebalance(r Rebalance) error {
	return b.writeRebalancing(r.Upstream, rebalancing{Stamp: r.Stamp, Done: true})
}

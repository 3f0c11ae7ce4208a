package intent

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// A reroute is the eviction of clients after a listener's shares (its percentages of clients per upstream) have changed.

// forceTTL is the lifetime of the record that forces a reroute. Each edge must receive the record within this time.
const forceTTL = time.Minute

// forcedRerouteValue is the value of a [KindForcedReroute] record, whose key is the name of a listener.
type forcedRerouteValue struct {
	// Shares is a hash of the listener's shares. An edge with a different hash ignores the record, because it would force its clients to
	// upstreams that the operator has not agreed to.
	Shares uint64 `json:"shares"`
}

// ForceReroute makes a listener's current reroute continue even when clients have nowhere to go. Later reroutes are not forced.
func (b *Book) ForceReroute(listener string, local bool) error {
	current, found := readLocal[routingState](b, kindRouting, listener)
	if !found {
		return notFound("there is no listener %.80q with shares: mqedge status shows the moves", listener)
	}
	local = b.isLocal(local)
	value := encode(forcedRerouteValue{Shares: current.Shares})
	// Write chooses a stamp (logical timestamp) above the given one, so this command counts as later than the last one that forced a reroute.
	r := records.Record{Kind: KindForcedReroute, Key: listener, Local: local, Value: value, Stamp: current.LastForce, Until: b.Now.Add(forceTTL)}
	_, err := b.Store.Write(r, b.Now)
	return withRemedy(err, "route", local)
}

// recordForcedReroutes saves in local records which reroutes are forced, because a reroute can outlast the command's record.
func (b *Book) recordForcedReroutes() (err error) {
	for _, r := range b.list(KindForcedReroute) {
		current, found := readLocal[routingState](b, kindRouting, r.Key)
		isNew := r.Applies(b.Now) && r.Stamp > current.LastForce
		sameShares := found && current.Shares == decode[forcedRerouteValue](r).Shares
		if !isNew || !sameShares {
			continue
		}
		current.LastForce = r.Stamp       // Each command is applied only once.
		current.Forced = current.Evicting // False if no reroute is running.
		err = errors.Join(err, b.writeLocal(kindRouting, r.Key, current))
	}
	return err
}

package intent

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// forceTTL is how long an edge may take to learn that a reroute is forced.
const forceTTL = time.Minute

// forcedRerouteValue is the value of a [KindForcedReroute] record, whose key is the name of a listener.
type forcedRerouteValue struct {
	// Shares is as in [routing]. An edge with other shares moves its clients to upstreams that the operator has not agreed to.
	Shares uint64 `json:"shares"`
}

// ForceReroute forces the eviction that the current shares of a listener have caused. A later change of the shares can pause again.
func (b *Book) ForceReroute(listener string, local bool) error {
	current, found := note[routing](b, kindRouting, listener)
	if !found {
		return notFound("there is no listener %.80q with shares: mqedge status shows the moves", listener)
	}
	local = b.isLocal(local)
	value := encode(forcedRerouteValue{current.Shares})
	r := records.Record{Kind: KindForcedReroute, Key: listener, Local: local, Value: value, Stamp: current.LastForce, Until: b.Now.Add(forceTTL)}
	_, err := b.Store.Write(r, b.Now)
	return withRemedy(err, "route", local)
}

// followForcedReroutes notes which evictions are forced, because they outlast the record of the command.
func (b *Book) followForcedReroutes() (err error) {
	for _, r := range b.list(KindForcedReroute) {
		current, found := note[routing](b, kindRouting, r.Key)
		isNew := r.Applies(b.Now) && r.Stamp > current.LastForce
		sameShares := found && current.Shares == decode[forcedRerouteValue](r).Shares
		if !isNew || !sameShares {
			continue
		}
		current.LastForce = r.Stamp
		current.Forced = current.Evicting
		err = errors.Join(err, b.writeNote(kindRouting, r.Key, current))
	}
	return err
}

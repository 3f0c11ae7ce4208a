package intent

import (
	"errors"
	"slices"

	"github.com/mqedge/mqedge/discovery"
)

// withdrawals returns the endpoints that discovery has withdrawn. The edge keeps its own records, because discovery may forget an endpoint
// before all clients have left.
func (b *Book) withdrawals() (places []Place) {
	for _, r := range b.listLocal(kindWithdrawal) {
		if p, ok := parsePlace(r.Key); ok {
			places = append(places, p)
		}
	}
	return places
}

// followWithdrawals records new withdrawals, and ends those whose endpoint is back or has no connections left.
func (b *Book) followWithdrawals(countsAreComplete bool) (err error) {
	known := b.withdrawals()
	for _, u := range b.View.Upstreams {
		for _, e := range u.Endpoints {
			p := Place{u.Name, e.Address}
			clientsMustLeave := e.Discovery == discovery.Withdrawn && e.Connections > 0
			if clientsMustLeave && !slices.Contains(known, p) {
				err = errors.Join(err, b.writeLocal(kindWithdrawal, p.Key(), struct{}{}))
			}
		}
	}
	for _, p := range known {
		e, listed := b.endpoint(p)
		offeredAgain := listed && e.isOfferedBySource()
		// During an upgrade the counts are incomplete, because the previous process still holds connections.
		allClientsLeft := countsAreComplete && e.Connections == 0
		if offeredAgain || allClientsLeft {
			err = errors.Join(err, b.deleteLocal(kindWithdrawal, p.Key()))
		}
	}
	return err
}

// isOfferedBySource is false for a terminating pod, although that pod stays in the pool while it serves.
func (e Endpoint) isOfferedBySource() bool {
	switch e.Discovery {
	case discovery.Announced:
		return true
	case discovery.Withdrawn:
		return false
	}
	return !e.Absent
}

// endpoint returns the endpoint of the view at a place.
func (b *Book) endpoint(p Place) (Endpoint, bool) {
	u := b.View.Upstream(p.Upstream)
	if u == nil {
		return Endpoint{}, false
	}
	for _, e := range u.Endpoints {
		if e.Address == p.Address {
			return e, true
		}
	}
	return Endpoint{}, false
}

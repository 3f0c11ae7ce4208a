package intent

import (
	"errors"
	"slices"

	"github.com/mqedge/mqedge/discovery"
)

// withdrawals returns the endpoints that discovery has withdrawn. They are local records, because their clients may need longer to leave than discovery remembers them.
func (b *Book) withdrawals() (places []Place) {
	for _, r := range b.notes(kindWithdrawal) {
		if p, ok := parsePlace(r.Key); ok {
			places = append(places, p)
		}
	}
	return places
}

// followWithdrawals notes new withdrawals, and ends those whose endpoint is back or has no connections left. Settled is as in [Book.Follow].
func (b *Book) followWithdrawals(settled bool) (err error) {
	known := b.withdrawals()
	for _, u := range b.View.Upstreams {
		for _, e := range u.Endpoints {
			p := Place{u.Name, e.Address}
			clientsMustLeave := e.Discovery == discovery.Withdrawn && e.Connections > 0
			if clientsMustLeave && !slices.Contains(known, p) {
				err = errors.Join(err, b.writeNote(kindWithdrawal, p.Key(), struct{}{}))
			}
		}
	}
	for _, p := range known {
		e, listed := b.endpoint(p)
		offeredAgain := listed && e.offered()
		allClientsLeft := settled && e.Connections == 0
		if offeredAgain || allClientsLeft {
			err = errors.Join(err, b.dropNote(kindWithdrawal, p.Key()))
		}
	}
	return err
}

// offered reports whether a source offers the endpoint. A terminating pod is not offered, although it stays in the pool while it serves.
func (e Endpoint) offered() bool {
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

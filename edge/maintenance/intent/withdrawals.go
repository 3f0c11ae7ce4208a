package intent

import (
	"errors"
	"slices"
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

// followWithdrawals notes new withdrawals, and ends those whose endpoint is back or has no connections left.
func (b *Book) followWithdrawals(settled bool) (err error) {
	known := b.withdrawals()
	for _, u := range b.View.Upstreams {
		for _, e := range u.Endpoints {
			if p := (Place{u.Name, e.Address}); e.Discovery == Withdrawn && e.Connections > 0 && !slices.Contains(known, p) {
				err = errors.Join(err, b.writeNote(kindWithdrawal, p.Key(), struct{}{}))
			}
		}
	}
	for _, p := range known {
		e, listed := b.endpoint(p)
		if listed && e.offered() || settled && e.Connections == 0 {
			err = errors.Join(err, b.dropNote(kindWithdrawal, p.Key()))
		}
	}
	return err
}

// offered reports whether a source offers the endpoint. A terminating pod is not offered, although it stays in the pool while it serves.
func (e Endpoint) offered() bool {
	return e.Discovery == Announced || !e.Absent && e.Discovery != Withdrawn
}

func (b *Book) endpoint(p Place) (Endpoint, bool) {
	if u := b.View.Upstream(p.Upstream); u != nil {
		if i := slices.IndexFunc(u.Endpoints, func(e Endpoint) bool { return e.Address == p.Address }); i >= 0 {
			return u.Endpoints[i], true
		}
	}
	return Endpoint{}, false
}

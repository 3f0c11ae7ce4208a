package balancer

import (
	"errors"
	"slices"
	"syscall"
)

// Picker picks endpoints. [Pool] implements it.
type Picker interface {
	Pick(PickInfo) (Lease, error)
}

// Search goes through the endpoints for one connection or request, until one of them serves it. Set the exported fields, and then call
// [Search.Next] for each attempt and [Search.Failed] after each one that failed.
//
// Tries limits how many endpoints may fail. Three kinds of failure do not count towards that limit:
//
//   - The endpoint was silent, which means that it did not answer the SYN soon; see [Watch]. It may only be slow. So if the other endpoints
//     fail, the search returns to it, and then waits for as long as the caller allows.
//   - This host has no route to the endpoint. Half of all endpoints may be of an IP version that the host lacks.
//   - The port was closed; see [Search.costsNoTry].
type Search struct {
	// These are passed on in [PickInfo].
	Key      Key
	Unfit    []EndpointID // endpoints that the caller rules out
	Harmless bool         // a refusal would not hurt the client
	NoRetry  bool         // a hint for the pick; it does not end the search

	Tries int // 0 means no limit

	picked   []EndpointID
	skipped  []*endpointState // silent endpoints to return to
	failures int
	returned bool // the search has gone back to the skipped endpoints
}

// Next reserves a connection to the next endpoint: a new one while tries and endpoints are left, and then the skipped ones in their order.
// The caller must call [Lease.Done] once. The error is ErrNoEndpoint.
func (s *Search) Next(p Picker) (Lease, error) {
	mayPickAnother := !s.returned && s.withinTries(s.failures)
	if mayPickAnother {
		if lease, err := p.Pick(PickInfo{Key: s.Key, Avoid: s.picked, Unfit: s.Unfit, Harmless: s.Harmless, NoRetry: s.NoRetry}); err == nil {
			return lease, nil
		}
	}
	s.returned = true
	for len(s.skipped) > 0 {
		e := s.skipped[0]
		s.skipped = s.skipped[1:]
		if lease, err := e.pool.Take(e.id); err == nil {
			return lease, nil
		}
	}
	return Lease{}, ErrNoEndpoint
}

// Failed records that the attempt with the latest lease ended with err. It does not end the lease.
func (s *Search) Failed(l *Lease, err error) {
	s.picked = append(s.picked, l.ID())
	switch {
	case errors.Is(err, ErrSilent):
		s.skipped = append(s.skipped, l.endpoint)
	case !s.costsNoTry(l, err):
		s.failures++
	}
}

// costsNoTry reports whether a failed attempt leaves the remaining Tries unchanged.
//
// A closed port normally costs no try. The attempt has sent nothing and taken no time, and one dead node can leave several closed ports.
// There are two exceptions:
//
//   - Tries is 1, so the caller wants no second endpoint.
//   - The endpoint was ejected, and was picked only because all are down. Otherwise each client of a reconnect storm would dial the
//     whole pool.
func (s *Search) costsNoTry(l *Lease, err error) bool {
	if errors.Is(err, syscall.ECONNREFUSED) {
		pickedWhileEjected := l.ejectionNumber != 0
		return s.Tries != 1 && !pickedWhileEjected
	}
	return errors.Is(err, ErrNoRoute)
}

// Watch returns the [Watch] for the attempt with the latest lease. The Watch decides when to give up on a silent endpoint. It never gives
// up if Tries is 1, if Tries endpoints were skipped already, or if the search has returned to the skipped endpoints.
func (s *Search) Watch(l *Lease) Watch {
	maySkipMore := s.Tries != 1 && s.withinTries(len(s.skipped))
	return Watch{
		endpoint:  l.endpoint,
		otherPort: l.otherPort, // See [Lease.UseOtherPort].
		picked:    slices.Clip(s.picked),
		unfit:     s.Unfit,
		mayGiveUp: !s.returned && maySkipMore,
	}
}

func (s *Search) withinTries(n int) bool { return s.Tries == 0 || n < s.Tries }

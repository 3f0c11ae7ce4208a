package records

import "errors"

var (
	// ErrFull means that a record was refused because the store has reached one of its limits.
	ErrFull = errors.New("the record store is full")

	// ErrClock means that a record was refused because its stamp is so far in the future that no write could replace it.
	ErrClock = errors.New("the record's timestamp is more than a day in the future; check the clocks of the hosts")
)

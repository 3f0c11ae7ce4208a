package records

import "errors"

var (
	// ErrFull means that a record was refused because the store has reached one of its limits.
	ErrFull = errors.New("the record store is full")

	// ErrClock means that a record was refused because its timestamp is implausibly far in the future.
	ErrClock = errors.New("the record's timestamp is more than a day in the future; check the clocks of the hosts")
)

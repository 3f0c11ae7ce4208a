// Package problem keeps the latest result of something that is tried repeatedly, so that the status can show a failure while it lasts.
package problem

import (
	"fmt"
	"sync/atomic"
)

// Latest is the result of the latest attempt. The zero value means success. It is safe for concurrent use.
type Latest struct{ err atomic.Pointer[error] }

// Set records the result of an attempt, which is nil after a success, and returns it.
func (l *Latest) Set(err error) error {
	l.err.Store(&err)
	return err
}

// Err returns nil if the latest attempt succeeded. Otherwise it returns the error after a description of its effect.
func (l *Latest) Err(effect string) error {
	if err := l.err.Load(); err != nil && *err != nil {
		return fmt.Errorf("%s: %w", effect, *err)
	}
	return nil
}

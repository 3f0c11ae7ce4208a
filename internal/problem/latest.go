package problem

import "sync/atomic"

// Latest holds the result of the latest attempt at a repeated operation, such as saving a file, so that a component can report a problem
// until an attempt succeeds. The zero value means success. It is safe for concurrent use.
type Latest struct{ err atomic.Pointer[error] }

// Set records the result of an attempt, which is nil after a success, and returns it.
func (l *Latest) Set(err error) error {
	l.err.Store(&err)
	return err
}

// Err returns nil if the latest attempt succeeded. Otherwise it returns a [Problem] with the message "EFFECT: ERROR"; see [Caused].
func (l *Latest) Err(kind Kind, subject, effect string) error {
	if err := l.err.Load(); err != nil && *err != nil {
		return Caused(kind, subject, effect, *err)
	}
	return nil
}

package problem

import "sync/atomic"

// Latest is the result of the latest attempt at something that is tried repeatedly. The zero value means success. It is safe for
// concurrent use.
type Latest struct{ err atomic.Pointer[error] }

// Set records the result of an attempt, which is nil after a success, and returns it.
func (l *Latest) Set(err error) error {
	l.err.Store(&err)
	return err
}

// Err returns nil if the latest attempt succeeded. Otherwise it returns the [Problem] that [Caused] makes of the arguments and the error.
func (l *Latest) Err(kind Kind, subject, effect string) error {
	if err := l.err.Load(); err != nil && *err != nil {
		return Caused(kind, subject, effect, *err)
	}
	return nil
}

// Package must ends a test when a step that it depends on returns an error. Like [testing.TB.Fatal], its functions must be called from
// the goroutine of the test.
package must

import "testing"

// Succeed ends the test if err is not nil.
func Succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Value takes the results of a call, and returns a function that returns the value or ends the test:
//
//	text := must.Value(os.ReadFile(name))(t)
//
// The test comes last because Go passes the results of a call to a function only if they are its only arguments.
func Value[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		Succeed(t, err)
		return v
	}
}

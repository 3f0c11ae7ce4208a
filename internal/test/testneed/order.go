package testneed

import (
	"path"
	"sync"
	"testing"
)

// A need is something that a test requires of the host, such as nginx or IPv6. A test must declare its needs with [Feature] before it
// starts a program. These sets enforce that. A key is removed when its test ends.
var (
	started  sync.Map // The names of the tests that have started a program.
	declared sync.Map // Each [declaration] that was made in time.
)

type declaration struct{ test, need string }

// Started records that a test has started a program. If the test declares a new need after that, it fails on every host. Without this
// rule, a host that lacks the need would skip the test halfway, and the test's author would never see what that leaves behind.
func Started(t testing.TB) {
	started.Store(t.Name(), true)
	t.Cleanup(func() { started.Delete(t.Name()) })
}

// declareInTime records a need, and returns false if the test has already called [Started]. Repeating a need that the test or one of its
// parents has declared is always allowed.
func declareInTime(t testing.TB, need string) bool {
	for test := t.Name(); test != "."; test = path.Dir(test) {
		if _, repeated := declared.Load(declaration{test, need}); repeated {
			return true
		}
	}
	if _, late := started.Load(t.Name()); late {
		return false
	}
	d := declaration{t.Name(), need}
	declared.Store(d, true)
	t.Cleanup(func() { declared.Delete(d) })
	return true
}

package testneed

import (
	"path"
	"sync"
	"testing"
)

// The keys of these sets are removed when their test ends.
var (
	started sync.Map // The names of the tests that have started a program.
	stated  sync.Map // Each [statement] that was made in time.
)

// statement says that a test has stated a need.
type statement struct{ test, need string }

// Started notes that a test has started a program. If the test states a new need after that, it fails on every host. Otherwise only hosts
// that lack the need would end the test halfway, and its author would not see what that leaves behind.
func Started(t testing.TB) {
	started.Store(t.Name(), true)
	t.Cleanup(func() { started.Delete(t.Name()) })
}

// stateInTime notes a need, and reports whether it comes in time. A helper may repeat what the test or one of its parents has stated.
func stateInTime(t testing.TB, need string) bool {
	for test := t.Name(); test != "."; test = path.Dir(test) {
		if _, repeated := stated.Load(statement{test, need}); repeated {
			return true
		}
	}
	if _, late := started.Load(t.Name()); late {
		return false
	}
	s := statement{t.Name(), need}
	stated.Store(s, true)
	t.Cleanup(func() { stated.Delete(s) })
	return true
}

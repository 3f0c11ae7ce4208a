package testwait

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// recorder is a test that records why it would have ended.
type recorder struct {
	testing.TB
	fatal string
}

func (r *recorder) Fatalf(format string, args ...any) { r.fatal = fmt.Sprintf(format, args...) }

func TestTheWaitEndsSoonAfterTheConditionIsMet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 50 * time.Second
		began := time.Now()
		Until(t, "the time has passed", func() bool { return time.Since(began) >= delay })
		if took := time.Since(began); took < delay || took > delay+maxInterval {
			t.Errorf("waited %v, want %v", took, delay)
		}
	})
}

func TestAConditionThatIsNeverMetEndsTheTestWithItsDescription(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{TB: t}
		Until(r, "the listener is closed", func() bool { return false })
		if want := "after 1m0s: this did not happen: the listener is closed"; r.fatal != want {
			t.Errorf("got %q, want %q", r.fatal, want)
		}
	})
}

func TestAStallDuringAnAttemptDoesNotFailTheTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		attempts := 0
		Until(t, "the second attempt", func() bool {
			time.Sleep(2 * Patience)
			attempts++
			return attempts == 2
		})
	})
}

package beat_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

func TestSleepEndsAfterItsDurationOrWithTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		began := time.Now()
		if slept := beat.Sleep(ctx, 2*time.Second); !slept || time.Since(began) != 2*time.Second {
			t.Errorf("the first call returned %v after %v", slept, time.Since(began))
		}
		if slept := beat.Sleep(ctx, 2*time.Second); slept || time.Since(began) != 3*time.Second {
			t.Errorf("the second call returned %v after %v", slept, time.Since(began))
		}
	})
}

package diskjob

import (
	"errors"
	"io/fs"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestDoWaitsForSlowJobsAndReturnsTheirResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRunner(time.Minute)
		slow := func() error {
			time.Sleep(time.Minute - time.Second)
			return fs.ErrPermission
		}
		go r.Do(slow)
		synctest.Wait()
		if err := r.Do(slow); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("the second of two slow jobs returned %v, want its own error", err)
		}
	})
}

func TestDoGivesUpOnAStalledDiskAndRunsTheLatestJobAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began, responds := NewRunner(time.Minute), time.Now(), make(chan struct{})
		var ran []int
		for i := range 100 {
			err := r.Do(func() error {
				<-responds
				ran = append(ran, i)
				return nil
			})
			if !errors.Is(err, ErrStalled) || !r.Stalled() {
				t.Fatalf("job %d returned %v, and Stalled = %v; want a stall", i, err, r.Stalled())
			}
		}
		if waited := time.Since(began); waited != time.Minute {
			t.Errorf("all callers together waited %v, want one timeout", waited)
		}
		close(responds)
		synctest.Wait()
		if !slices.Equal(ran, []int{0, 99}) || r.Stalled() {
			t.Errorf("the jobs %v have run, and Stalled = %v; want the first and the last, and no stall", ran, r.Stalled())
		}
		must.Succeed(t, r.Do(func() error { return nil }))
	})
}

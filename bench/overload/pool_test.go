package overload

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// finishTimes queues a call of 1 s for each timeout, in order, and returns when each ended.
func finishTimes(ctx context.Context, p *pool, timeouts []time.Duration) []time.Duration {
	began, ended := time.Now(), make([]time.Duration, len(timeouts))
	var calls sync.WaitGroup
	for i, timeout := range timeouts {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			_ = p.work(ctx, time.Second)
			ended[i] = time.Since(began)
		})
		synctest.Wait()
	}
	calls.Wait()
	return ended
}

// tenEach repeats each number of milliseconds ten times.
func tenEach(millis ...time.Duration) (all []time.Duration) {
	for _, n := range millis {
		all = append(all, slices.Repeat([]time.Duration{n * time.Millisecond}, 10)...)
	}
	return all
}

func TestWorkersBehaveLikeAThreadPool(t *testing.T) {
	for name, test := range map[string]struct {
		pause          time.Duration
		timeouts, want []time.Duration
	}{
		"ten calls run at once, oldest first":        {timeouts: tenEach(9000, 9000, 9000), want: tenEach(1000, 2000, 3000)},
		"a call that expires in the queue is free":   {timeouts: tenEach(9000, 500, 9000), want: tenEach(1000, 500, 2000)},
		"a call that expires later keeps its worker": {timeouts: tenEach(500, 9000), want: tenEach(1000, 2000)},
		"no call ends during a pause":                {pause: 2 * time.Second, timeouts: tenEach(9000, 9000), want: tenEach(2000, 3000)},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPool()
			p.pause(test.pause)
			if got := finishTimes(t.Context(), p, test.timeouts); !slices.Equal(got, test.want) {
				t.Errorf("%s: calls ended at %v, want %v", name, got, test.want)
			}
		})
	}
}

package beat

import (
	"context"
	"time"
)

// Sleep waits for d, and returns false if ctx ends first. Unlike [After], it does not align the wait with the clock.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

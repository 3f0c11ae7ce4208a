package beat

import (
	"context"
	"time"
)

// Sleep waits for d, and returns false if ctx has ended. Unlike [After], it does not align the wait with the clock.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return ctx.Err() == nil
	}
}

// Wake signals the loop that receives from c, and never blocks. If c has a buffer of one, all signals that arrive while the loop is
// busy wake it once.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

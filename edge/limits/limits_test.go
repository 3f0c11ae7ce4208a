package limits

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/mqedge/mqedge/proxy/budget"
)

func TestTheBudgetIsBoundedOnceTheLimitsAreApplied(t *testing.T) {
	for _, bound := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			b := budget.New()
			l := New(Options{
				Budget: b, Connections: func() (uint64, int) { return 0, 0 }, Logger: slog.New(slog.DiscardHandler), BoundConnections: bound,
			})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go l.Run(ctx)
			<-l.Applied()
			if fits := b.Take(budget.Request, budget.Amount{Files: int64(fileLimit())}); fits == bound {
				t.Errorf("with BoundConnections %v, a request for every file fits: %v", bound, fits)
			}
		})
	}
}

package edge

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/edge/intent"
	"github.com/mqedge/mqedge/edge/maintenance"
)

func (c control) Drain(t intent.Target, how admin.Drain) (maintenance.Change, error) {
	return c.e.maintenance.Drain(t, how, time.Now())
}

func (c control) PreviewDrain(t intent.Target, local bool) (maintenance.Change, error) {
	return c.e.maintenance.Preview(t, local, time.Now())
}

func (c control) ForecastDrain(ctx context.Context, t intent.Target, local bool) (maintenance.Forecast, error) {
	return c.e.maintenance.Forecast(ctx, t, local, time.Now())
}

func (c control) Enable(t intent.Target, local bool) (maintenance.Change, error) {
	change, err := c.e.maintenance.Enable(t, local, time.Now())
	if change.Unsaved == errNoStateFile.Error() {
		change.Unsaved = "" // Without a file, a restart cannot bring the drain back.
	}
	return change, err
}

func (c control) DrainProgress(command string) (maintenance.Progress, error) {
	return c.e.maintenance.Progress(command, time.Now())
}

func (c control) Rebalance(upstream string, how admin.Drain) (time.Duration, maintenance.Outcome, error) {
	return c.e.maintenance.Rebalance(upstream, how, time.Now())
}

func (c control) Block(clientID string, lasts time.Duration, local bool) (admin.Blocking, error) {
	return c.e.maintenance.Ban(clientID, lasts, local, time.Now())
}

func (c control) Unblock(clientID string) error { return c.e.maintenance.Unban(clientID, time.Now()) }

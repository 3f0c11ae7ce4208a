package demo

import (
	"context"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

// calmTimeout exceeds the time for which a failed hook call stays in the list of problems.
const calmTimeout = 40 * time.Second

// awaitCalm waits until the edge has no problems, except those of a visitor's clients.
func (d *demo) awaitCalm(ctx context.Context) {
	var left string
	calm := until(ctx, calmTimeout, func() bool {
		left = d.firstProblem(ctx)
		return left == ""
	})
	if !calm && ctx.Err() == nil {
		d.judge(&d.promises.calm, false, "%s", left)
	}
}

// firstProblem returns the message of the most severe problem that concerns the demo, or "".
func (d *demo) firstProblem(ctx context.Context) string {
	s, err := d.front.admin.Status(ctx)
	if err != nil {
		return err.Error()
	}
	for _, p := range s.Attention {
		if d.isAffectedBy(ctx, p.Kind) {
			return p.Message
		}
	}
	return ""
}

// isAffectedBy returns false for a problem of clients that none of the fleet's devices has.
func (d *demo) isAffectedBy(ctx context.Context, kind problem.Kind) bool {
	switch kind {
	case problem.LoginsFailing, problem.LoginsRefused:
		return connected(d.fleet.snapshot()) < fleetSize
	case problem.ClientsReconnecting:
		report, err := d.front.admin.Reconnects(ctx, "", 0)
		return err != nil || slices.ContainsFunc(report.Clients, func(c reconnect.Client) bool { return isDevice(c.ClientID) })
	}
	return true
}

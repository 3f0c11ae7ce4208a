package demo

import (
	"context"
	"slices"

	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

// awaitNoProblems waits until the edge's status lists no problems, except those of clients that the demo's user has connected.
// Otherwise it records a failed check (a broken promise).
func (d *demo) awaitNoProblems(ctx context.Context) {
	var remaining string
	calm := pollUntil(ctx, timeout, func() bool {
		remaining = d.firstProblem(ctx)
		return remaining == ""
	})
	if !calm && ctx.Err() == nil {
		d.recordPromise(&d.promises.noProblems, false, "%s", remaining)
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

// isAffectedBy reports whether a kind of problem concerns the demo. Problems with logins or reconnects do so only if a simulated device
// has them.
func (d *demo) isAffectedBy(ctx context.Context, kind problem.Kind) bool {
	switch kind {
	case problem.LoginsFailing, problem.LoginsRefused:
		return countConnected(d.fleet.snapshot()) < fleetSize
	case problem.ClientsReconnecting:
		report, err := d.front.admin.Reconnects(ctx, "", 0)
		return err != nil || slices.ContainsFunc(report.Clients, func(c reconnect.Client) bool { return isDevice(c.ClientID) })
	}
	return true
}

package edge

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/route"
)

// containerStartsWithin is how long an upgrade waits for a container that was started just before the command. It is below the timeout of
// the admin client.
const containerStartsWithin = 3 * time.Second

// control implements [admin.Control], the commands of the admin server.
type control struct {
	current     *currentGeneration
	maintenance *maintenance.Coordinator
	challenger  *challenge.Challenger
	reloader    *reloader
	reopen      func() error
	successors  *container.Registry
	upgrade     func(context.Context) error // It may be nil, like stop; see [Options].
	stop        func()
}

func (c *control) Reload(ctx context.Context) (admin.Reload, error) {
	result, err := c.reloader.reload(requested)
	if err != nil {
		return result, err
	}
	g := c.current.Load()
	if !result.Unchanged {
		g.awaitEndpoints(ctx)
	}
	result.Warnings = append(result.Warnings, g.emptyUpstreamWarnings()...)
	return result, nil
}

func (c *control) Upgrade(ctx context.Context) error {
	if c.upgrade == nil {
		return errors.New("this process cannot be upgraded, because it was not started with mqedge run")
	}
	arriving, cancel := context.WithTimeout(ctx, containerStartsWithin)
	defer cancel()
	c.successors.AwaitCandidate(arriving)
	if ctx.Err() != nil { // The caller has gone, perhaps because its container stopped. Do not count a failed upgrade.
		return ctx.Err()
	}
	return c.upgrade(ctx)
}

func (c *control) Reopen(context.Context) error { return c.reopen() }

func (c *control) Stop(context.Context) error {
	if c.stop == nil {
		return errors.New("this process cannot be stopped through the API, because it was not started with mqedge run")
	}
	c.stop()
	return nil
}

func (c *control) Kick(clientID string) int {
	n := 0
	for _, l := range c.current.allListeners() {
		n += l.Kick(clientID)
	}
	return n
}

func (c *control) Drain(t intent.Target, how admin.Drain) (maintenance.Change, error) {
	return c.maintenance.Drain(t, how, time.Now())
}

func (c *control) PreviewDrain(t intent.Target, local bool) (maintenance.Change, error) {
	return c.maintenance.Preview(t, local, time.Now())
}

func (c *control) ForecastDrain(ctx context.Context, t intent.Target, local bool) (maintenance.Forecast, error) {
	return c.maintenance.Exchange().Forecast(ctx, t, local, time.Now())
}

func (c *control) Enable(t intent.Target, local bool) (maintenance.Change, error) {
	change, err := c.maintenance.Enable(t, local, time.Now())
	if errors.Is(change.SaveError, errNoStateFile) {
		change.Unsaved = "" // Without a file, a restart cannot bring the drain back.
	}
	return change, err
}

func (c *control) DrainProgress(command string) (maintenance.Progress, error) {
	return c.maintenance.Progress(command, time.Now())
}

func (c *control) Rebalance(upstream string, how admin.Drain) (time.Duration, maintenance.Outcome, error) {
	return c.maintenance.Rebalance(upstream, how, time.Now())
}

func (c *control) CancelRebalance(upstream string, local bool) (maintenance.Outcome, error) {
	return c.maintenance.CancelRebalance(upstream, local, time.Now())
}

func (c *control) ForceReroute(listener string, local bool) (maintenance.Outcome, error) {
	return c.maintenance.ForceReroute(listener, local, time.Now())
}

func (c *control) Block(clientID string, lasts time.Duration, local bool) (admin.Blocking, error) {
	if clientID == "" {
		return admin.Blocking{}, errors.New("the client id is empty")
	}
	return c.maintenance.Ban(group.Filter{ClientID: clientID}, lasts, local, time.Now())
}

func (c *control) KickGroup(ctx context.Context, f group.Filter, o admin.KickOptions) (admin.Kicking, error) {
	return c.maintenance.Kick(ctx, f, o)
}

func (c *control) Unblock(f group.Filter) error { return c.maintenance.Unban(f, time.Now()) }

// settableRoutes returns, by upstream, the index of the route whose share `mqedge route` changes. It prefers a route with a share below
// 100 % to one without any condition. An upstream with several equally good routes is left out as ambiguous.
func settableRoutes(l *configs.Listener) map[string]int {
	withShare, forAllClients := make(map[string][]int), make(map[string][]int)
	for i := range l.Routes {
		r := &l.Routes[i]
		if r.Upstream == "" {
			continue
		}
		switch shareOf(r) {
		case allMatchingClients: // 100 % with a condition, as for test clients. Not settable.
		case route.All:
			forAllClients[r.Upstream] = append(forAllClients[r.Upstream], i)
		default:
			withShare[r.Upstream] = append(withShare[r.Upstream], i)
		}
	}
	found := make(map[string]int)
	for _, candidates := range []map[string][]int{forAllClients, withShare} { // The second overrides the first.
		for upstream, indexes := range candidates {
			if len(indexes) == 1 {
				found[upstream] = indexes[0]
			} else {
				delete(found, upstream)
			}
		}
	}
	return found
}

const unitsPerPercent = 1000 // The configuration, requests and [route.Share] count in units. Statistics and results use percent.

// SetShare overrides the percentage of clients that a route takes. A nil how.Share restores the share in the configuration file.
func (c *control) SetShare(ctx context.Context, listener, upstream string, how admin.ShareChange) (admin.Rerouting, error) {
	g := c.current.Load()
	result := admin.Rerouting{Listener: listener, Upstream: upstream, Over: g.config.Drain.Over.Seconds()}
	l := g.config.Listeners[listener]
	if l == nil {
		return result, fmt.Errorf("there is no listener %.80q (listeners: %s)",
			listener, joinOrNone(slices.Sorted(maps.Keys(g.config.Listeners))))
	}
	routes := settableRoutes(l)
	index, known := routes[upstream]
	if !known {
		return result, fmt.Errorf("listener %s does not have exactly one route to %.80q whose share can be set (upstreams with such a route: %s): "+
			"add `{share: 0%%, upstream: %s}` to its routes", listener, upstream, joinOrNone(slices.Sorted(maps.Keys(routes))), upstream)
	}
	fileUnits := int(l.Routes[index].Share)
	newUnits := fileUnits
	if how.Share != nil {
		newUnits = *how.Share
	}
	stats := g.listeners[listener].proxy.Stats().Routes
	if len(stats) != len(l.Routes)+1 { // The last entry is for the clients that match no route.
		return result, errors.New("the configuration has just been reloaded: try again")
	}
	oldPercent, newPercent := stats[index].Share, float64(newUnits)/unitsPerPercent
	result.Before, result.Share = oldPercent, newPercent
	totalUnits := newUnits
	for i, r := range stats[:len(stats)-1] {
		// Routes with the same Group have the same conditions, so their shares add up. A route at 100 % just takes the rest.
		percent := r.Share
		units := int(percent*unitsPerPercent + 0.5)
		isOtherPartialShare := i != index && units < int(route.All)
		if isOtherPartialShare && l.Routes[i].Group() == l.Routes[index].Group() {
			totalUnits += units
		}
	}
	if newUnits < int(route.All) && totalUnits > int(route.All) {
		return result, fmt.Errorf("the shares of listener %s would add up to %g%%: set this share to at most %g%%",
			listener, float64(totalUnits)/unitsPerPercent, float64(int(route.All)-totalUnits+newUnits)/unitsPerPercent)
	}
	r := intent.Route{Listener: listener, Upstream: upstream}
	clientsToMove, outcome, err := c.maintenance.SetShare(r, newUnits, fileUnits, how.Local, time.Now())
	if err != nil {
		return result, err
	}
	result.Edges, result.Clients, result.Unsaved = 1, clientsToMove, outcome.Unsaved
	if !how.Local {
		otherEdges, theirClientsToMove := c.maintenance.AwaitFollowers(ctx, r) // Wait until the other edges acknowledge the share.
		result.Edges += otherEdges
		result.Clients += theirClientsToMove
	}
	return result, nil
}

func joinOrNone(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

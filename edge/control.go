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

// control passes the commands of the admin server to the parts that carry them out. It implements [admin.Control].
type control struct {
	current     *inForce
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
	if ctx.Err() != nil { // The command has ended, for example with its container. That is no failed upgrade.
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
	for _, l := range c.current.all() {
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

// settable returns the indexes of the routes whose share can be set by hand, by upstream. For an upstream that is the route with a share, or else the one for all
// clients, so that a route for some test clients may lead there, too. If there are several, none is meant.
func settable(l *configs.Listener) map[string]int {
	shares, others := make(map[string][]int), make(map[string][]int)
	for i := range l.Routes {
		r := &l.Routes[i]
		if r.Upstream == "" {
			continue
		}
		switch shareOf(r) {
		case 0:
		case route.All:
			others[r.Upstream] = append(others[r.Upstream], i)
		default:
			shares[r.Upstream] = append(shares[r.Upstream], i)
		}
	}
	found := make(map[string]int)
	for _, candidates := range []map[string][]int{others, shares} {
		for upstream, at := range candidates {
			if delete(found, upstream); len(at) == 1 {
				found[upstream] = at[0]
			}
		}
	}
	return found
}

// SetShare sets the share of a route by hand.
func (c *control) SetShare(ctx context.Context, listener, upstream string, how admin.ShareChange) (admin.Rerouting, error) {
	g := c.current.Load()
	result := admin.Rerouting{Listener: listener, Upstream: upstream, Over: g.config.Drain.Over.Seconds()}
	l := g.config.Listeners[listener]
	if l == nil {
		return result, fmt.Errorf("there is no listener %.80q (listeners: %s)", listener, listed(slices.Sorted(maps.Keys(g.config.Listeners))))
	}
	routes := settable(l)
	at, known := routes[upstream]
	if !known {
		return result, fmt.Errorf("listener %s does not have exactly one route to %.80q whose share can be set (upstreams with such a route: %s): "+
			"add `{share: 0%%, upstream: %s}` to its routes", listener, upstream, listed(slices.Sorted(maps.Keys(routes))), upstream)
	}
	inFile := int(l.Routes[at].Share)
	size := inFile
	if how.Share != nil {
		size = *how.Share
	}
	stats := g.listeners[listener].proxy.Stats().Routes
	if len(stats) != len(l.Routes)+1 {
		return result, errors.New("the configuration has just been reloaded: try again")
	}
	result.Before, result.Share = stats[at].Share, float64(size)/1000
	total := size
	for i, r := range stats[:len(stats)-1] {
		if s := int(r.Share*1000 + 0.5); i != at && s < int(route.All) && l.Routes[i].Group() == l.Routes[at].Group() {
			total += s
		}
	}
	if size < int(route.All) && total > int(route.All) {
		return result, fmt.Errorf("the shares of listener %s would add up to %g%%: set this share to at most %g%%", listener, float64(total)/1000, float64(int(route.All)-total+size)/1000)
	}
	r := intent.Route{Listener: listener, Upstream: upstream}
	clients, outcome, err := c.maintenance.SetShare(r, size, inFile, how.Local, time.Now())
	if err != nil {
		return result, err
	}
	result.Edges, result.Clients, result.Unsaved = 1, clients, outcome.Unsaved
	if !how.Local {
		edges, clients := c.maintenance.AwaitFollowers(ctx, r)
		result.Edges += edges
		result.Clients += clients
	}
	return result, nil
}

func listed(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

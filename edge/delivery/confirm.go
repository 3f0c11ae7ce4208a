package delivery

import (
	"context"
	"sync"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/probe"
)

// confirmRounds is the time from the login of a link (the check's connection to one node) to the second login that confirms it. Before 5.9,
// a booting EMQX node admits everybody until its authenticators have started: for less than a second, or for 5 s more if its ExHook address
// hangs. It keeps those connections even if it then refuses every login. A round lasts a second by default.
const confirmRounds = 7

// startConfirming calls end if the node turns out to refuse the account with which the link has just logged in at address. The node gets
// clients meanwhile. stop returns once end can no longer be called.
//
// Every connection is confirmed, because the first login of a process cannot tell whether the node is booting too, as after a power cut.
func (l *link) startConfirming(ctx context.Context, address string, end func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var confirming sync.WaitGroup
	confirming.Go(func() { l.confirm(ctx, address, end) })
	return func() {
		cancel()
		confirming.Wait()
	}
}

// confirm repeats the second login until the result is clear. After a restart, a node may be too busy to answer. After a power cut, all
// nodes may refuse the account until their hook servers are back.
func (l *link) confirm(ctx context.Context, address string, end func()) {
	for beat.Sleep(ctx, confirmRounds*l.check.o.Interval) {
		err := l.check.tryLogin(ctx, address)
		if err == nil {
			return
		}
		if probe.RefusesCredentials(err) && l.check.worksElsewhere(ctx, l) {
			end()
			return
		}
	}
}

// tryLogin logs in on a new connection, and disconnects at once.
func (c *Check) tryLogin(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, maxLoginTime)
	defer cancel()
	login, _ := c.login()
	client, err := login.Open(ctx, address)
	if err != nil {
		return err
	}
	defer client.Close()
	c.onLogin(address)
	return nil
}

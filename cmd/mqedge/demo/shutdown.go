package demo

import (
	"context"
	"net"
	"time"
)

// shutDown is the last scene, in which the edge drains. It is played after Ctrl-C too.
func (d *demo) shutDown() {
	d.fleet.quiet.Store(true)
	d.cluster.unhook()
	d.fleet.retired.Store(true)
	addr, n := d.front.addr().String(), connected(d.fleet.snapshot())
	d.screen.logf("The edge drains, as on SIGTERM: it stops accepting clients, and disconnects the %d devices evenly over %v.", n, d.plan.drainOver)
	began := time.Now()
	var took time.Duration
	left, gone := 0, false
	pause := longestPause(func() {
		d.front.drain()
		took = time.Since(began)
		gone = until(context.Background(), timeout, func() bool {
			left = connected(d.fleet.snapshot()) + len(d.cluster.clients())
			return left == 0
		})
	})
	var ends []time.Duration
	for _, s := range d.fleet.snapshot() {
		if !s.connected && s.until.After(began) {
			ends = append(ends, s.until.Sub(began))
		}
	}
	pace := newPace(ends, d.plan.drainOver, pause)
	d.screen.logf("The drain took %s and closed %d connections (%v); %d are left.", brief(took), len(ends), pace, left)
	if n == 0 || d.promises.tls.outcome == promiseNotReached {
		return // The first few devices cannot show whether a drain is gradual.
	}
	c, err := net.DialTimeout("tcp", addr, time.Second)
	if err == nil {
		_ = c.Close()
	}
	d.judge(&d.promises.drain, gone && err != nil && pace.isGradual(),
		"%d closed in %s (%v); %d left; the port is %s",
		len(ends), brief(took), pace, left, map[bool]string{true: "closed", false: "still open"}[err != nil])
}

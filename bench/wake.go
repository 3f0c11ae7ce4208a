//go:build linux

package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/bench/link"
	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/bench/stats"
)

const (
	wakes       = 7 // The number is odd, so that each median is the figure of a real connection.
	wakePayload = 200

	// loginRoundTrips are those of TCP, the hellos, Finished and CONNECT. Where TLS lets CONNECT follow Finished at once, Nagle's algorithm
	// holds it until Finished is acknowledged.
	loginRoundTrips = 4
	delayedACK      = 40 * time.Millisecond
	// promptLogin leaves time for computing and late timers, but not for a delayed ACK.
	promptLogin = loginRoundTrips*link.RoundTrip + delayedACK*3/4
)

// wake measures what a device pays for a connection with one message: the time to CONNACK, and all packets on its link.
func wake(kind handshake) measure {
	return func(ctx context.Context, b *bed, _ settings) (m report.Measurement, err error) {
		if _, _, err := b.wakeOnce(ctx, full); err != nil { // This warms the proxy up, and gets the first ticket.
			return m, err
		}
		var logins, packets, bytes []float64
		cost, err := b.meter(func() error {
			for range wakes {
				login, traffic, err := b.wakeOnce(ctx, kind)
				if err != nil {
					return err
				}
				logins = append(logins, micros(login))
				packets, bytes = append(packets, float64(traffic.Packets)), append(bytes, float64(traffic.Bytes))
			}
			return nil
		})
		if err != nil {
			return m, err
		}
		cost.others(&m)
		m.Connections, m.Value, m.P99 = wakes, stats.Median(logins)/1000, slices.Max(logins)
		m.Packets, m.Bytes = stats.Median(packets), stats.Median(bytes)
		return m, nil
	}
}

func (b *bed) wakeOnce(ctx context.Context, kind handshake) (login time.Duration, traffic link.Traffic, err error) {
	opts := load.WakeOptions{Options: b.client(1, wakePayload), Resume: kind == resumed}
	opts.Addr, opts.Nagle = strings.Replace(opts.Addr, link.Near, link.Far, 1), true
	reply, err := b.ask(load.Request{Wake: &opts})
	if err != nil {
		return 0, traffic, err
	}
	if opts.Resume && !reply.Wake.Resumed {
		return 0, traffic, errors.New("the proxy did not resume the TLS session")
	}
	traffic, err = b.link.Settle(ctx)
	return reply.Wake.Login, traffic, err
}

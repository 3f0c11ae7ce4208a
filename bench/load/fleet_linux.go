package load

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/bench/stats"
)

// FleetOptions describe TLS devices that publish at a fixed interval, and of which a few reconnect.
type FleetOptions struct {
	Options
	Period     time.Duration `json:"period"`     // Each device publishes once in this time, at a moment of its own.
	Payload    int           `json:"payload"`    // The size of each QoS 1 message, in bytes.
	Reconnects int           `json:"reconnects"` // So many devices reconnect in each period, every second one with its session ticket.
	LoginTime  time.Duration `json:"login_time"` // The login of a reconnect takes so long. The first logins take no extra time.
	Seed       uint64        `json:"seed"`       // Equal seeds give equal schedules.
}

// FleetResult has the results of one run of a fleet. Latency and delay count from the scheduled time.
type FleetResult struct {
	Acknowledged int64          `json:"acknowledged"`
	Reconnected  int64          `json:"reconnected"`
	Resumed      int64          `json:"resumed"`          // The reconnects whose ticket was accepted.
	Failed       map[string]int `json:"failed,omitempty"` // Failed messages and reconnects, by error.
	P50          time.Duration  `json:"p50"`              // The time until PUBACK.
	P99          time.Duration  `json:"p99"`
	LateP99      time.Duration  `json:"late_p99"` // The delay by the generator.
}

// Fleet is a set of connected devices and their schedule. The zero value has no devices.
type Fleet struct {
	options FleetOptions
	devices []*fleetDevice
	period  []fleetEvent  // What happens in each period, in order.
	played  int           // The number of events in all runs so far.
	elapsed time.Duration // The duration of those runs.
}

type fleetEvent struct {
	at         time.Duration // The time since the beginning of the period.
	device     *fleetDevice
	reconnects bool // Otherwise the device publishes.
	resumes    bool
}

// fleetDevice does one thing at a time.
type fleetDevice struct {
	id     string
	config *tls.Config // It has the device's own ticket.

	mu   sync.Mutex
	conn *client // nil after a failed attempt to connect
}

// fleetCounts are the figures of a run in progress.
type fleetCounts struct {
	acknowledged, reconnected, resumed atomic.Int64
	latency, late                      stats.Histogram
	failed                             failures
}

// ConnectFleet connects all devices. They are silent until [Fleet.Run] is called.
func ConnectFleet(ctx context.Context, opts FleetOptions) (*Fleet, Outcome, error) {
	config, err := opts.tls()
	if err != nil {
		return nil, Outcome{}, err
	}
	if config == nil || opts.Conns <= 0 || opts.Period <= 0 {
		return nil, Outcome{}, errors.New("load: a fleet needs TLS, devices and a period")
	}
	f := &Fleet{options: opts, devices: make([]*fleetDevice, opts.Conns)}
	outcome := tryEach(opts.Conns, dialers, func(i int) error {
		d := &fleetDevice{id: fmt.Sprintf("fleet-%05d", i), config: config.Clone()}
		f.devices[i] = d
		return d.connect(ctx, opts.Options, false)
	})
	f.options.loginTime = opts.LoginTime
	f.planPeriod()
	return f, outcome, nil
}

// Run continues the schedule for d, and returns when everything that it has begun has ended.
func (f *Fleet) Run(ctx context.Context, d time.Duration) (FleetResult, error) {
	if len(f.devices) == 0 {
		return FleetResult{}, errors.New("load: no fleet is connected")
	}
	var (
		counts  fleetCounts
		running sync.WaitGroup
	)
	epoch := time.Now().Add(-f.elapsed)
	f.elapsed += d
	for ; ctx.Err() == nil; f.played++ {
		event, at := f.next()
		if at >= f.elapsed {
			break
		}
		due := epoch.Add(at)
		sleepUntil(due)
		running.Go(func() { f.play(ctx, event, due, &counts) })
	}
	running.Wait()
	return FleetResult{
		Acknowledged: counts.acknowledged.Load(), Reconnected: counts.reconnected.Load(), Resumed: counts.resumed.Load(),
		Failed: counts.failed.byError(),
		P50:    counts.latency.Quantile(0.5), P99: counts.latency.Quantile(0.99), LateP99: counts.late.Quantile(0.99),
	}, ctx.Err()
}

// Close closes all connections.
func (f *Fleet) Close() {
	for _, d := range f.devices {
		d.close()
	}
}

// planPeriod chooses random moments, but fixed numbers, so that any time as long as a period has the same work.
func (f *Fleet) planPeriod() {
	random := rand.New(rand.NewPCG(f.options.Seed, 3))
	moment := func() time.Duration { return time.Duration(random.Int64N(int64(f.options.Period))) }
	for _, d := range f.devices {
		f.period = append(f.period, fleetEvent{at: moment(), device: d})
	}
	for i := range f.options.Reconnects {
		d := f.devices[random.IntN(len(f.devices))]
		f.period = append(f.period, fleetEvent{at: moment(), device: d, reconnects: true, resumes: i%2 == 1})
	}
	slices.SortFunc(f.period, func(a, b fleetEvent) int { return cmp.Compare(a.at, b.at) })
}

// next returns the next event, and its time since the beginning of the first run.
func (f *Fleet) next() (fleetEvent, time.Duration) {
	periods := f.played / len(f.period)
	event := f.period[f.played%len(f.period)]
	return event, time.Duration(periods)*f.options.Period + event.at
}

func (f *Fleet) play(ctx context.Context, event fleetEvent, due time.Time, counts *fleetCounts) {
	counts.late.Record(time.Since(due))
	d := event.device
	d.mu.Lock()
	defer d.mu.Unlock()
	if event.reconnects {
		if err := d.connect(ctx, f.options.Options, event.resumes); err != nil {
			counts.failed.add(err)
			return
		}
		counts.reconnected.Add(1)
		if d.conn.resumed {
			counts.resumed.Add(1)
		}
		return
	}
	if err := d.publish(f.options.Payload); err != nil {
		counts.failed.add(err)
		return
	}
	counts.acknowledged.Add(1)
	counts.latency.Record(time.Since(due))
}

// connect replaces the device's connection. The device asks for a new ticket whether or not it uses its previous one.
func (d *fleetDevice) connect(ctx context.Context, opts Options, resume bool) error {
	d.close()
	if !resume {
		d.config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	}
	c, err := opts.open(ctx, d.config)
	if err != nil {
		return err
	}
	_ = c.tcp.SetKeepAlive(false) // Devices rely on MQTT's keepalive, whereas Go would probe every 15 s.
	if err := c.greet(d.id, opts); err != nil {
		return err
	}
	d.conn = c
	return nil
}

func (d *fleetDevice) publish(size int) error {
	if d.conn == nil {
		return errors.New("the device is not connected")
	}
	return d.conn.publish(size)
}

func (d *fleetDevice) close() {
	if d.conn != nil {
		_ = d.conn.Close()
		d.conn = nil
	}
}

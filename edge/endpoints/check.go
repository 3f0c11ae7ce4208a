package endpoints

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossipsource"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

// Check is the active health check of an upstream. A reload that does not change its settings keeps it, since its verdicts end
// with it.
type Check struct {
	options    CheckOptions
	mismatches *Mismatches
	memory     probe.Memory // It outlasts the probers, which each reload replaces.

	mu      sync.Mutex
	probers map[int]balancer.Prober // by the port that they ask
	gossip  *gossipsource.Source
}

// CheckSettings say what a [Check] does. They are comparable: with other settings it is another check.
type CheckSettings struct {
	Type       string // tcp, mqtt, http, grpc or emqx
	Interval   time.Duration
	Timeout    time.Duration
	Rise, Fall int
	Port       int    // 0 = the endpoint's, or with emqx that of the dashboard
	Path       string // of http and emqx
	Username   string // of mqtt
	Password   string // likewise

	Authorization string // The header of http and emqx.

	// The dialler applies these two. They are here because earlier verdicts mean nothing once they change.
	SendProxy byte
	TLS       bool
}

type CheckOptions struct {
	CheckSettings
	Ports      map[string]int // They replace Port for the endpoints with these addresses.
	Upstream   string
	Pool       *balancer.Pool
	ClientID   string      // of mqtt. No other process may use it: EMQX closes the older of two connections
	Mismatches *Mismatches // of the upstream
	Log        *slog.Logger
}

// NewCheck returns a check that needs [Check.Configure] before it can probe.
func NewCheck(o CheckOptions) *Check {
	c := &Check{options: o, mismatches: o.Mismatches}
	if o.Port != 0 || len(o.Ports) > 0 { // clients use another listener of the endpoint
		c.mismatches = NewMismatches(o.Upstream, o.Log)
	}
	return c
}

// Configure sets the upstream's dialler, and who is told of probes that succeed. Gossip may be nil.
func (c *Check) Configure(d dial.Dialer, g *gossipsource.Source) {
	c.mu.Lock()
	defer c.mu.Unlock()
	probers := map[int]balancer.Prober{c.options.Port: c.newProber(d, c.options.Port)}
	for _, port := range c.options.Ports {
		probers[port] = c.newProber(d, port)
	}
	c.probers, c.gossip = probers, g
}

// Run checks the endpoints of the pool until ctx ends. See [balancer.Pool.Check].
func (c *Check) Run(ctx context.Context) { c.options.Pool.Check(ctx, c.poolOptions()) }

func (c *Check) poolOptions() balancer.CheckOptions {
	o := &c.options
	return balancer.CheckOptions{Prober: c, Interval: o.Interval, Timeout: o.Timeout, Rise: o.Rise, Fall: o.Fall, OnLate: func(between time.Duration) {
		o.Log.Warn("health checks are late: too many endpoints for health.active.interval", "upstream", o.Upstream,
			"interval", o.Interval.String(), "between", between.Round(time.Millisecond).String())
	}}
}

// newProber returns the prober for one port. c.mu is held.
func (c *Check) newProber(d dial.Dialer, port int) balancer.Prober {
	o := &c.options
	return probe.New(probe.Options{
		Type: o.Type, Dialer: d, Port: port, Path: o.Path, Authorization: o.Authorization,
		ClientID: o.ClientID, Username: o.Username, Password: o.Password, Memory: &c.memory, Replaces: c.probers[port],
	})
}

// Probe implements [balancer.Prober]. It passes on what the result says about the endpoint and about PROXY protocol.
func (c *Check) Probe(ctx context.Context, addr string) error {
	port := cmp.Or(c.options.Ports[addr], c.options.Port)
	c.mu.Lock()
	prober, g := c.probers[port], c.gossip
	c.mu.Unlock()
	err := prober.Probe(ctx, addr)
	if g != nil && err == nil {
		g.ProbeSucceeded(addr)
	}
	if o := &c.options; o.Type == "mqtt" || o.Type == "http" && port == 0 {
		c.mismatches.learn(addr, err)
	}
	return err
}

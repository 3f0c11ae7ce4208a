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

// Check is the active health check of an upstream. The endpoints' check results are discarded when a Check ends, so a reload keeps the
// running Check unless its [CheckSettings] have changed.
type Check struct {
	options    CheckOptions
	mismatches *Mismatches
	memory     probe.Memory // What the probers have learned. It is kept here because each reload replaces the probers.

	mu      sync.Mutex
	probers map[int]balancer.Prober // The prober for each port that is checked.
	gossip  *gossipsource.Source
}

// CheckSettings say what a [Check] does. They are comparable, so that a reload can tell whether it needs a new Check.
type CheckSettings struct {
	Type       string // One of tcp, mqtt, http, grpc and emqx.
	Interval   time.Duration
	Timeout    time.Duration
	Rise, Fall int
	Port       int    // 0 means the endpoint's own port, or the dashboard's port for the type emqx.
	Path       string // The URL path, for the types http and emqx.
	Username   string // The user name, for the type mqtt.
	Password   string // The password, for the type mqtt.

	Authorization string // The Authorization header, for the types http and emqx.

	// The dialler applies SendProxy and TLS. They are settings of the check too, because earlier results mean nothing once they change.
	SendProxy byte
	TLS       bool
}

// CheckOptions are the settings of a [Check], and the parts of its upstream that it works with.
type CheckOptions struct {
	CheckSettings
	Ports      map[string]int // The ports that replace Port for single endpoints, by the endpoint's address.
	Upstream   string
	Pool       *balancer.Pool
	ClientID   string      // For the type mqtt. It must be unique, because EMQX closes the older of two connections with the same id.
	Mismatches *Mismatches // The upstream's PROXY protocol mismatches.
	Log        *slog.Logger
}

// NewCheck returns a check that needs [Check.Configure] before it can probe.
func NewCheck(o CheckOptions) *Check {
	c := &Check{options: o, mismatches: o.Mismatches}
	// A check of another port reaches another listener than clients do, so its mismatches say nothing about the upstream's send_proxy.
	if o.Port != 0 || len(o.Ports) > 0 {
		c.mismatches = NewMismatches(o.Upstream, o.Log)
	}
	return c
}

// Configure sets the upstream's dialler, and the gossip source that is told of each successful probe. g is nil if the upstream does not use
// gossip.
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

// Probe implements [balancer.Prober]. It also tells gossip that the endpoint works, which keeps the endpoint in use if its agent is
// unreachable. If the type of check can detect a PROXY protocol mismatch, Probe records the result in the mismatches.
func (c *Check) Probe(ctx context.Context, addr string) error {
	port := cmp.Or(c.options.Ports[addr], c.options.Port)
	c.mu.Lock()
	prober, g := c.probers[port], c.gossip
	c.mu.Unlock()
	err := prober.Probe(ctx, addr)
	if g != nil && err == nil {
		g.ProbeSucceeded(addr)
	}
	// An HTTP probe never sends a PROXY header to a separate port.
	if o := &c.options; o.Type == "mqtt" || o.Type == "http" && port == 0 {
		c.mismatches.record(addr, err)
	}
	return err
}

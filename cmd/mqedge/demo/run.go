package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/standin/hooks"
)

// Options configure a demo.
type Options struct {
	Out      io.Writer
	Duration time.Duration // 0 = until the context ends; at least 10 s otherwise
	Version  string
	Program  string // the path of mqedge, for the upgrade scene; "" leaves that scene out
	Loops    int    // event loops of the edge: see edge.Options.Loops
}

// Run plays the demo. It ends after Options.Duration, or drains and ends soon after ctx is done or Options.Out cannot
// be written any more. It leaves nothing behind. The error lists the broken promises, and with a Duration also those
// that were not reached.
func Run(ctx context.Context, o Options) (err error) {
	d := &demo{
		plan: planFor(o.Duration), endless: o.Duration == 0, version: o.Version, promises: newPromises(), changed: make(chan struct{}, 1),
	}
	if canUpgrade := o.Program != "" && runtime.GOOS == "linux"; canUpgrade {
		d.program = o.Program
		d.promises.upgrade.text = "an upgrade replaces the process without disconnecting its devices"
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// A closed output pipe, as in `mqedge demo | head`, would otherwise end the process before anything is cleaned
	// up.
	pipe := make(chan os.Signal, 1)
	signal.Notify(pipe, syscall.SIGPIPE)
	defer signal.Stop(pipe)
	d.screen = newScreen(o.Out, cancel)
	defer d.screen.close()

	if d.cluster, err = startCluster(); err != nil {
		return fmt.Errorf("demo: start the brokers: %w", err)
	}
	defer d.cluster.close()
	d.calls = d.cluster.calls
	if d.providers, err = startProviders(); err != nil {
		return fmt.Errorf("demo: start the hook servers: %w", err)
	}
	defer d.providers.close()
	if d.front, err = startFront(d.plan, o.Version, o.Loops); err != nil {
		return fmt.Errorf("demo: start the edge: %w", err)
	}
	defer func() { err = errors.Join(err, d.front.close()) }()
	d.screen.print(d.greeting(o)...)
	d.fleet = newFleet(d.front.addr(), d.front.roots)
	defer d.fleet.close()
	stopDisplay := d.display()
	defer stopDisplay()
	if err = d.startAgent(); err != nil {
		return fmt.Errorf("demo: start the agent: %w", err)
	}
	defer d.agent.close()
	d.find(ctx)
	if err = d.cluster.hook(d.front.hooks()); err != nil {
		return fmt.Errorf("demo: start the hook calls: %w", err)
	}
	d.fleet.start()
	d.play(ctx)
	d.finish(ctx)
	stopDisplay()
	d.screen.close()
	d.screen.print("", "What mqedge promises, and what happened:", "")
	d.screen.print(d.promises.lines()...)
	return d.promises.err(!d.endless)
}

// demo is a running demo.
type demo struct {
	plan      plan
	endless   bool
	version   string
	program   string // "" if there is no upgrade scene
	screen    *screen
	cluster   *cluster
	calls     *calls // the cluster's
	providers *providers
	front     *front
	agent     *agent
	fleet     *fleet
	promises  *promises
	changed   chan struct{} // requests an update of the table

	rate       rate    // of messages, for the table
	callRates  [2]rate // of calls of each hook server, for the table
	rounds     int     // rounds started
	compared   int     // client addresses so far
	calmScenes int
	outage     outage // the latest
}

func (d *demo) greeting(o Options) []string {
	lines := wrap("", fmt.Sprintf("mqedge %s: three brokers in place of an EMQX cluster, mqedge with TLS in front of them, "+
		"%d devices, two hook servers for the brokers' ExHook calls, which mqedge balances, and an agent that announces brokers and hook servers "+
		"by gossip. Everything runs on loopback.", cmp.Or(o.Version, "devel"), fleetSize))
	end := "Ctrl-C ends it."
	if o.Duration > 0 {
		end = fmt.Sprintf("It ends after %v.", max(o.Duration, minDuration))
	}
	if o.Duration > 0 && o.Duration < minDuration {
		end += fmt.Sprintf(" %v is too short for all scenes.", o.Duration)
	}
	return append(lines, end, "",
		"Dashboard: http://"+d.front.adminAddr()+"/",
		"In another terminal:",
		"  "+program()+" top --admin "+d.front.adminAddr(),
		fmt.Sprintf("  mosquitto_sub --cafile %s -h 127.0.0.1 -p %d -t 'demo/#' -v", d.front.caFile, d.front.addr().Port),
		"")
}

// program is what starts mqedge in any folder: its name if it is in the PATH, otherwise its path.
func program() string {
	path, err := os.Executable()
	if err != nil {
		return "mqedge"
	}
	name := filepath.Base(path)
	if found, err := exec.LookPath(name); err == nil && found == path {
		return name
	}
	return path
}

// display shows the table after every scene and at short intervals, until the returned function is called.
func (d *demo) display() (stop func()) {
	every := 2 * time.Second
	if d.screen.terminal {
		every = 500 * time.Millisecond
	}
	ctx, cancel := context.WithCancel(context.Background())
	var showing sync.WaitGroup
	showing.Go(func() {
		for tick := time.Second; ; tick = every { // show it early if the start is slow
			select {
			case <-ctx.Done():
				return
			case <-d.changed:
			case <-time.After(tick):
			}
			if v := d.view(ctx); ctx.Err() == nil {
				d.screen.show(v.lines())
			}
		}
	})
	return func() {
		cancel()
		showing.Wait()
	}
}

func (d *demo) view(ctx context.Context) view {
	v := view{devices: d.fleet.snapshot(), log: d.front.log.String()}
	if s, err := d.front.admin.Status(ctx); err == nil {
		brokers := d.cluster.addresses()
		v.endpoints, v.providers = endpoints(s, upstreamName, brokers[:]...), endpoints(s, hooksName, d.providers.addrs[:]...)
		v.endpoints = append(v.endpoints, endpoints(s, newClusterName, brokers[addedBroker])...)
		v.answered, v.members = true, s.Members
	}
	now := time.Now()
	var received [2]hooks.Received
	for i := range v.hookLoad {
		received[i], v.hookLoad[i].calls = d.providers.received(i)
		v.hookLoad[i].perSecond = d.callRates[i].perSecond(now, v.hookLoad[i].calls)
	}
	for i := range v.hookLoad {
		v.hookLoad[i].clients = len(clientsOf(received[i], received[1-i]))
	}
	v.calls, v.callP50, v.callP99 = d.calls.total()
	v.messages, v.p50, v.p99 = d.fleet.messages(now)
	v.perSecond = d.rate.perSecond(now, v.messages.delivered)
	clients := d.cluster.clients()
	shown := make(map[int]bool) // one from each broker
	for _, s := range v.devices {
		if c, ok := clients[s.id]; ok && !shown[c.broker] {
			shown[c.broker] = true
			v.seen = append(v.seen, c.Addr.String())
		}
	}
	slices.Sort(v.seen)
	return v
}

// until polls yes until it returns true. It returns false if the limit has passed or ctx has ended before.
func until(ctx context.Context, limit time.Duration, yes func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !yes() {
		if !beat.Sleep(ctx, 10*time.Millisecond) {
			return false
		}
	}
	return true
}

// retryStart tries to start a server until that succeeds or the timeout is over, and returns the last result. If loopback has only one
// address, the server's port may be in use for a moment.
func retryStart(ctx context.Context, start func() error) (err error) {
	until(ctx, timeout, func() bool {
		err = start()
		return err == nil
	})
	return err
}

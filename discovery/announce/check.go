package announce

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	// firstInterval is the time between checks of an endpoint that has never been announced. Such an endpoint is probably starting, and
	// should get clients soon after it is ready.
	firstInterval = time.Second

	// After this many failed checks, a warning says that an endpoint is still not announced. An endpoint from the file should work at once.
	// A container has just started, so it gets 15 checks, which take about 15 seconds.
	fileWarnAfter      = 1
	containerWarnAfter = 15
)

// runChecks runs the health check of an entry's endpoint repeatedly, until ctx ends.
func (a *Announcer) runChecks(ctx context.Context, e *entry) {
	prober := e.Prober(a.clientID + "-" + e.Service)
	for {
		if addr := a.addrToCheck(e); addr != "" {
			err := balancer.ProbeWithin(ctx, e.Check.Timeout, prober, addr)
			if ctx.Err() != nil {
				return
			}
			a.recordCheck(e, err)
		}
		if !beat.Sleep(ctx, a.interval(e)) {
			return
		}
	}
}

// Prober returns the prober for the endpoint's health check, or nil if the endpoint has no check. Call the prober with Check.Addr if that
// is set, and otherwise with the endpoint's own address.
func (e Endpoint) Prober(clientID string) balancer.Prober {
	if e.Check.Type == "none" {
		return nil
	}
	if e.Facts[FactSendProxy] == "" {
		return unknownProxyProber{e.prober(clientID)}
	}
	return e.prober(clientID)
}

// unknownProxyProber is the prober for an endpoint whose PROXY protocol setting is unknown. It treats a mismatch of that setting as a
// success, because the endpoint has shown that it is alive, and the edges may well have the right setting.
type unknownProxyProber struct{ balancer.Prober }

func (p unknownProxyProber) Probe(ctx context.Context, addr string) error {
	err := p.Prober.Probe(ctx, addr)
	if _, mismatch := errors.AsType[*probe.ProxyMismatch](err); mismatch {
		return nil
	}
	return err
}

func (e Endpoint) prober(clientID string) balancer.Prober {
	c, proxy := e.Check, dial.ProxyVersion(e.Facts[FactSendProxy])
	if e.Facts[FactSendProxy] == AnyProxy {
		proxy = 2
	}
	_, port, _ := net.SplitHostPort(c.Addr)
	number, _ := strconv.Atoi(port) // The port is 0 if the check has no address of its own.
	return probe.New(probe.Options{
		Type: c.Type, Dialer: dial.Dialer{Proxy: proxy}, Port: number, Path: c.Path, Authorization: c.Authorization,
		ClientID: clientID, Username: c.Username, Password: c.Password, Memory: new(probe.Memory),
	})
}

// addrToCheck returns the address to check. It returns "" while the address is unknown, as for ":1883" before gossip has found the address
// of this host.
func (a *Announcer) addrToCheck(e *entry) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.resolve(cmp.Or(e.Check.Addr, e.Addr))
}

func (a *Announcer) interval(e *entry) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !e.health.announced {
		return min(firstInterval, e.Check.Interval)
	}
	return e.Check.Interval
}

// recordCheck records the result of a check, and updates the announcement if the health has changed.
func (a *Announcer) recordCheck(e *entry, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := e.health
	e.health, e.checkError = before.after(err, e.Check.Rise, e.Check.Fall, time.Now()), ""
	if err != nil {
		e.checkError = err.Error()
	}
	if !slices.Contains(a.entries, e) {
		return // The entry has been replaced or removed, and its check is about to end.
	}
	log, warnAfter := a.log.With("service", e.Service, "address", e.Addr), fileWarnAfter
	if e.container != "" {
		log, warnAfter = log.With("container", e.container), containerWarnAfter
	}
	changed := e.health.announced != before.announced || e.health.current() != before.current()
	switch {
	case changed:
		level, reason := slog.LevelInfo, cmp.Or(e.docker.reason, "the check succeeded")
		if err != nil {
			level, reason = slog.LevelWarn, e.checkError
		}
		log.Log(context.Background(), level, "endpoint is announced as "+e.announcement().Health.String(), "reason", reason)
	case !e.health.isPublished() && e.health.initialFailures == warnAfter:
		log.Warn("endpoint is not announced until its health check succeeds", "error", err)
	}
	if changed || !a.startup.done {
		a.announce()
	}
}

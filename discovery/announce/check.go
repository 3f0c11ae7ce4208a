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
	// firstInterval is the interval for an endpoint that was never announced: it is probably starting.
	firstInterval = time.Second

	// How many failures are logged as a warning that an endpoint is not announced. A container has just started, so it gets about as many
	// seconds.
	fileFailures      = 1
	containerFailures = 15
)

// check checks the endpoint of an entry until ctx ends.
func (a *Announcer) check(ctx context.Context, e *entry) {
	prober := e.Prober(a.clientID + "-" + e.Service)
	for {
		if addr := a.checkedAddr(e); addr != "" {
			err := balancer.ProbeWithin(ctx, e.Check.Timeout, prober, addr)
			if ctx.Err() != nil {
				return
			}
			a.checked(e, err)
		}
		if !beat.Sleep(ctx, a.interval(e)) {
			return
		}
	}
}

// Prober returns the check of the endpoint, to be used with the address in Check.Addr, or else with that of the endpoint. It is nil if there
// is no check.
func (e Endpoint) Prober(clientID string) balancer.Prober {
	if e.Check.Type == "none" {
		return nil
	}
	if e.Facts[FactSendProxy] == "" {
		return anyProxy{e.prober(clientID)}
	}
	return e.prober(clientID)
}

// anyProxy accepts an endpoint whether it expects a PROXY header or not.
type anyProxy struct{ balancer.Prober }

func (p anyProxy) Probe(ctx context.Context, addr string) error {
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
	number, _ := strconv.Atoi(port) // It is 0 if the check has no address of its own.
	return probe.New(probe.Options{
		Type: c.Type, Dialer: dial.Dialer{Proxy: proxy}, Port: number, Path: c.Path, Authorization: c.Authorization,
		ClientID: clientID, Username: c.Username, Password: c.Password, Memory: new(probe.Memory),
	})
}

// checkedAddr returns the address to check, or "" while that is unknown.
func (a *Announcer) checkedAddr(e *entry) string {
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

// checked records the result of a check, and updates the announcement if the health has changed.
func (a *Announcer) checked(e *entry, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := e.health
	e.health, e.failure = before.after(err, e.Check.Rise, e.Check.Fall, time.Now()), ""
	if err != nil {
		e.failure = err.Error()
	}
	if !slices.Contains(a.entries, e) {
		return // it has been replaced, and its check is about to end
	}
	log, failures := a.log.With("service", e.Service, "address", e.Addr), fileFailures
	if e.container != "" {
		log, failures = log.With("container", e.container), containerFailures
	}
	changed := e.health.announced != before.announced || e.health.current() != before.current()
	switch {
	case changed:
		level, reason := slog.LevelInfo, cmp.Or(e.docker.reason, "the check succeeded")
		if err != nil {
			level, reason = slog.LevelWarn, e.failure
		}
		log.Log(context.Background(), level, "endpoint is announced as "+e.announcement().Health.String(), "reason", reason)
	case !e.health.announced && e.health.attempts == failures:
		log.Warn("endpoint is not announced until its health check succeeds", "error", err)
	}
	if changed || !a.startup.over {
		a.announce()
	}
}

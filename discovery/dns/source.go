package dns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/internal/problem"
)

// Type is the kind of DNS records to query.
type Type string

const (
	A   Type = "a"   // IPv4 and IPv6 addresses. Their port is Options.Port.
	SRV Type = "srv" // Hosts with ports and weights. Hosts of the best priority are primary endpoints, and the rest are backups.
)

// Options are the settings of a [Source]. Name is required, and so is Port for type A.
type Options struct {
	Name     string
	Port     uint16
	Type     Type          // Empty means A.
	Interval time.Duration // The time between queries. 0 means 10 s.
	Timeout  time.Duration // The timeout of one query. 0 means 5 s.
	Resolver string        // The IP:port of the DNS server. Empty means the system's DNS servers.
	Log      *slog.Logger  // nil means that nothing is logged.
	Pool     Pool          // While the pool is failing, queries do not wait for Interval. It may be nil.
}

// Pool says whether the known endpoints work. If none works, the nodes may have moved to new addresses, so the source queries again early.
// [balancer.Pool] implements it.
type Pool interface {
	Failing() bool
	Failures() <-chan struct{}
}

const (
	defaultInterval = 10 * time.Second
	defaultTimeout  = 5 * time.Second
	firstRetry      = time.Second // The first pause after a query without a result. It doubles until there are endpoints.
	maxEndpoints    = 1024

	// While no endpoint works, the pause between two queries is minPause, plus pausePerTarget for each SRV target, because each target
	// needs address queries of its own. With 50 targets, the pause is 2 s.
	minPause       = time.Second
	pausePerTarget = 20 * time.Millisecond
)

// Source finds the endpoints that DNS lists for a name.
type Source struct {
	o            Options
	resolver     *net.Resolver
	queryFailure problem.Latest
}

// New returns a source that starts to query when Run is called. Its errors name configuration keys.
func New(o Options) (*Source, error) {
	o.Type = cmp.Or(o.Type, A)
	switch {
	case o.Name == "":
		return nil, errors.New("dns.name: set it to the name to resolve")
	case o.Type != A && o.Type != SRV:
		return nil, fmt.Errorf("dns.type %q: must be a or srv", o.Type)
	case o.Type == A && o.Port == 0:
		return nil, errors.New("dns.port: required, because A and AAAA records contain no port; set it, or use SRV records with dns.type: srv")
	case o.Interval < 0 || o.Timeout < 0:
		return nil, errors.New("dns.interval: must be greater than 0")
	}
	o.Interval = cmp.Or(o.Interval, defaultInterval)
	o.Timeout = cmp.Or(o.Timeout, defaultTimeout)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Source{o: o, resolver: net.DefaultResolver}
	if o.Resolver != "" {
		s.resolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			conn, err := (&net.Dialer{}).DialContext(ctx, network, o.Resolver)
			if err == nil {
				// Package net would keep waiting for the response to a canceled query.
				context.AfterFunc(ctx, func() { conn.SetDeadline(time.Now()) })
			}
			return conn, err
		}}
	}
	return s, nil
}

// Run implements [discovery.Source]. Each round queries the SRV records, looks up the addresses of their targets, and reports any change.
// Type A is treated as one SRV record whose target is Options.Name. Run never reports an empty list, so that a DNS outage cannot empty
// the upstream.
func (s *Source) Run(ctx context.Context, previous discovery.Report, update func(discovery.Report)) {
	if !previous.IsFor(s.o.Name) {
		previous = discovery.Report{}
	}
	var current []balancer.Endpoint // What this Run has last reported.
	var lastErr error
	// targets caches each target's addresses. The previous IPv4 addresses stay until an IPv4 query is answered, and likewise for IPv6.
	targets := newHosts(s.resolver.LookupNetIP, s.o.Name, previous.Ready)
	defer targets.keepOnly(nil) // End all lookups.
	report := func(next []balancer.Endpoint, err error) {
		changed := len(next) > 0 && !slices.Equal(next, current)
		if len(next) > 0 {
			current = next
		}
		s.log(len(current), lastErr, err)
		lastErr = s.queryFailure.Set(err)
		if changed {
			update(discovery.Report{Query: s.o.Name, Ready: slices.Clone(current)})
		}
	}
	retry := min(firstRetry, s.o.Interval)
	for {
		records, err := s.query(ctx, targets)
		if ctx.Err() != nil {
			return
		}
		publish := func() {
			if err != nil {
				report(nil, err)
				return
			}
			report(s.endpoints(records, targets))
		}
		publish()
		interval := s.o.Interval
		if len(current) == 0 {
			interval = retry
			retry = min(2*retry, s.o.Interval)
		}
		// Until the next round, publish again whenever a slow address lookup finishes in the background.
		due := make(chan bool, 1)
		go func() { due <- s.awaitNextQuery(ctx, minPause+time.Duration(len(records))*pausePerTarget, interval) }()
		if !targets.watchUntil(due, publish) {
			return
		}
	}
}

// awaitNextQuery sleeps for the interval ±10 %, so that edges do not all query at once. If no endpoint works, it returns as soon as the
// pause is over. It returns false if ctx has ended.
func (s *Source) awaitNextQuery(ctx context.Context, pause, interval time.Duration) bool {
	due := time.After(interval*9/10 + rand.N(interval/5+1))
	var paused <-chan time.Time
	var failures <-chan struct{}
	if s.o.Pool != nil {
		paused = time.After(pause)
	}
	for {
		select {
		case <-ctx.Done():
			return false
		case <-due:
			return true
		case <-paused:
			failures = s.o.Pool.Failures()
		case <-failures:
		}
		if s.o.Pool.Failing() {
			return true
		}
	}
}

// Problem returns why the latest query failed, or nil.
func (s *Source) Problem() error {
	return s.queryFailure.Err(problem.DiscoveryFailing, "upstream DNS name "+s.o.Name,
		"the DNS query for "+s.o.Name+" fails, so its endpoints are missing or may be out of date")
}

// log writes a line when queries begin to fail, fail for a different reason, or succeed again. A failure that repeats is logged only once.
func (s *Source) log(endpoints int, before, now error) {
	switch {
	case now != nil && (before == nil || before.Error() != now.Error()):
		s.o.Log.Warn("DNS query failed; the last good answer stays in use", "name", s.o.Name, "endpoints", endpoints, "error", now)
	case now == nil && before != nil:
		s.o.Log.Info("DNS queries succeed again", "name", s.o.Name, "endpoints", endpoints)
	}
}

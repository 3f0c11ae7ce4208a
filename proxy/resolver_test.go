package proxy

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
)

// resolvesBy replaces the resolver of the process until the test ends.
func resolvesBy(t *testing.T, dial func(context.Context) error) {
	t.Helper()
	before := net.DefaultResolver
	var queries atomic.Int32
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		queries.Add(1)
		return nil, dial(ctx)
	}}
	t.Cleanup(func() {
		if queries.Load() == 0 {
			t.Error("the resolver had no query")
		}
		net.DefaultResolver = before
	})
}

func TestAnEndpointIsNotBlamedForTheResolver(t *testing.T) {
	if !inChild(t) {
		return
	}
	over := make(chan struct{})
	t.Cleanup(func() { close(over) })
	for name, dial := range map[string]func(context.Context) error{
		"is-down": func(context.Context) error { return errors.New("the resolver is down") },
		"hangs":   func(context.Context) error { <-over; return errors.New("the test is over") },
	} {
		t.Run(name, func(t *testing.T) {
			resolvesBy(t, dial)
			s := settings(TCP)
			s.Route.Dialer.Timeout = brief
			r := newRig(t, s, name+".invalid:1883")
			receiveEnd(t, r.dial(t))
			r.wantRefused(t, "upstream_failed", 502)
			if e := r.pool.Status().Endpoints[0]; e.FailuresTotal != 0 {
				t.Errorf("the endpoint is blamed: %+v", e)
			}
		})
	}
}

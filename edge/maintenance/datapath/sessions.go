package datapath

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

const (
	// sessionTestTimeout is shorter than the time for which --wait tolerates an incomplete report.
	sessionTestTimeout = 2 * time.Second
	// sessionTestTTL is how long the result of a test is used.
	sessionTestTTL = 10 * time.Minute
)

// sessionTest finds out whether an endpoint keeps sessions at all.
type sessionTest struct {
	began     time.Time
	done      chan struct{}
	keepsNone bool // The result. It is valid once done is closed.
}

// SharesSessions reports whether an upstream's endpoints should find each other's sessions. It is true for a removed upstream.
func (p *Path) SharesSessions(upstream string) bool {
	u, found := p.config.Upstreams[upstream]
	return !found || u.SharedSessions
}

// KeepsSessions reports whether an endpoint keeps sessions at all. The first call begins a test, and known is false until that has ended.
func (p *Path) KeepsSessions(place intent.Place) (keeps, known bool) {
	keepsNone := p.config.Upstreams[place.Upstream].KeepsNoSessions
	if keepsNone == nil {
		return true, true
	}
	test := p.sessionTests[place]
	hasRecentTest := test != nil && time.Since(test.began) <= sessionTestTTL
	if !hasRecentTest {
		test = &sessionTest{began: time.Now(), done: make(chan struct{})}
		p.sessionTests[place] = test
		go test.run(keepsNone, place.Address)
	}
	select {
	case <-test.done:
		return !test.keepsNone, true
	default:
		return true, false
	}
}

// run tests the endpoint at an address, and closes done.
func (t *sessionTest) run(keepsNone func(ctx context.Context, address string) bool, address string) {
	ctx, cancel := context.WithTimeout(context.Background(), sessionTestTimeout)
	defer cancel()
	t.keepsNone = keepsNone(ctx, address)
	close(t.done)
}

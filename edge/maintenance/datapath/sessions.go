package datapath

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

const (
	// sessionTestTimeout is shorter than the time for which --wait tolerates an incomplete report.
	sessionTestTimeout = 2 * time.Second
	// sessionTestMemory is how long the result of a test is used.
	sessionTestMemory = 10 * time.Minute
)

// sessionTest finds out whether an endpoint keeps sessions at all.
type sessionTest struct {
	began time.Time
	done  chan struct{}
	none  bool // It is valid once done is closed.
}

// SharesSessions reports whether the endpoints of an upstream are to find each other's sessions. A removed upstream has the default.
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
	t := p.sessionTests[place]
	if t == nil || time.Since(t.began) > sessionTestMemory {
		t = &sessionTest{began: time.Now(), done: make(chan struct{})}
		p.sessionTests[place] = t
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), sessionTestTimeout)
			defer cancel()
			t.none = keepsNone(ctx, place.Address)
			close(t.done)
		}()
	}
	select {
	case <-t.done:
		return !t.none, true
	default:
		return true, false
	}
}

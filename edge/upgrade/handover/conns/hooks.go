package conns

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy"
)

// Preparation is what the new process needs before it gets gRPC connections. The keys are names of upstreams.
type Preparation struct {
	Hooks     map[string]json.RawMessage // as in [Final]
	Providers map[string][]string        // the addresses of those that take calls in the old process
}

// Notifier is an upstream of the old process that passes on its notifications; see [exhook.Upstream].
type Notifier interface {
	TakeNotifications() exhook.PassedNotifications
	KeepNotifications(exhook.PassedNotifications)
}

const (
	// prepareWithin is how long the new process may wait for providers. It is less than answerTimeout.
	prepareWithin = 7 * time.Second
	// passInterval is the time between two looks for notifications to pass on.
	passInterval = 20 * time.Millisecond
)

// TakesCalls reports whether the new process can adopt gRPC connections.
func (s *Sender) TakesCalls() bool { return len(s.receiver.CallListeners) > 0 }

// Prepare returns when the new process, which must take calls, is ready for them. After an error it is dead.
func (s *Sender) Prepare(p Preparation) error {
	return s.require(message{Kind: prepare, Preparation: p})
}

// sendCalls hands each gRPC connection over as soon as its open calls have ended, which may take up to within. Its results are those of
// [Sender.Send].
func (s *Sender) sendCalls(m *proxy.Handover, within time.Duration) (full bool, err error) {
	m.DetachCalls(within)
	full, err = s.sendBatches(m.NextCalls)
	for b := m.NextCalls(batchSize); len(b) > 0; b = m.NextCalls(batchSize) { // these are left after a failure
		resume(b)
	}
	return full, err
}

// passing is an upstream whose notifications go to the new process.
type passing struct {
	name string
	Notifier
	known exhook.PassedNotifications // what the new process knows to be pending
}

// passNotifications sends what the upstream has now. It returns false if the new process does not take it: then the upstream
// delivers its notifications itself.
func (s *Sender) passNotifications(ctx context.Context, p *passing) bool {
	for ctx.Err() == nil {
		batch := p.TakeNotifications()
		if len(batch.Notifications) == 0 && batch.AllPending == p.known.AllPending && slices.Equal(batch.Pending, p.known.Pending) {
			break
		}
		if m, err := s.request(message{Kind: notifications, Upstream: p.name, Notifications: batch}); err != nil || m.Refused {
			p.KeepNotifications(batch)
			return false
		}
		p.known.Pending, p.known.AllPending = batch.Pending, batch.AllPending
	}
	return true
}

// Remaining is what the old process still has after [Sender.Complete].
type Remaining struct {
	Own       func() int          // its connections
	Earlier   func() int          // the connections of earlier processes, which may still pass them to it
	Unserved  func() int          // those of both that are still being set up
	Stalled   func() bool         // whether a quick stop need not wait for its own work
	Notifiers map[string]Notifier // by the name of the upstream
}

// Linger serves the new process after [Sender.Complete], until ctx or that process ends, and then closes the channel. It hands late
// connections over, reports how many are left, and passes on notifications.
func (s *Sender) Linger(ctx context.Context, r Remaining) {
	defer s.Close()
	defer s.settle()
	var all []*passing
	for _, name := range s.hooks {
		if u := r.Notifiers[name]; u != nil {
			all = append(all, &passing{name: name, Notifier: u, known: exhook.PassedNotifications{AllPending: true}})
		}
	}
	var reported time.Time
	for ctx.Err() == nil {
		all = slices.DeleteFunc(all, func(p *passing) bool { return !s.passNotifications(ctx, p) })
		earlier := r.Earlier() // It is read first, because a connection leaves that count only after it has come here.
		if s.sendLate(earlier > 0) != nil {
			break
		}
		if time.Since(reported) >= drainingInterval {
			if reported = time.Now(); s.Draining(earlier+r.Own(), r.Unserved(), earlier == 0 && r.Stalled()) != nil {
				break
			}
		}
		pause := drainingInterval
		switch {
		case len(all) > 0:
			pause = passInterval
		case s.late != nil:
			pause = retryInterval
		}
		beat.Sleep(ctx, pause)
	}
	for _, p := range all {
		p.KeepNotifications(exhook.PassedNotifications{})
	}
}

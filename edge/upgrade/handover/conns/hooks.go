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
	Hooks     map[string]json.RawMessage // The state of each hook upstream.
	Providers map[string][]string        // The addresses of the hook servers that are healthy in the old process.
}

// Notifier is an upstream of the old process that passes on its notifications: hook calls that were acknowledged to EMQX, but are not yet
// delivered to a hook server.
type Notifier interface {
	TakeNotifications() exhook.PassedNotifications // Removes a batch, and stops the upstream's own deliveries.
	KeepNotifications(exhook.PassedNotifications)  // Puts a batch back, and resumes the deliveries.
}

const (
	// prepareTimeout is how long the new process may wait for hook servers. It is less than [upgrade.ResponseTimeout].
	prepareTimeout           = 7 * time.Second
	notificationPollInterval = 20 * time.Millisecond
)

// TakesCalls reports whether the new process can adopt gRPC connections. Names here abbreviate these to "calls".
func (s *Sender) TakesCalls() bool { return len(s.receiver.CallListeners) > 0 }

// Prepare returns when the new process is ready for gRPC connections. It requires [Sender.TakesCalls]. On error it kills the new process.
func (s *Sender) Prepare(p Preparation) error {
	return s.requestOrKill(message{Kind: prepare, Preparation: p})
}

// sendCalls hands each gRPC connection over once its open calls have ended, and waits at most timeout for them. outOfFiles means that the
// new process cannot open more files. On error it kills the new process.
func (s *Sender) sendCalls(m *proxy.Handover, timeout time.Duration) (outOfFiles bool, err error) {
	m.DetachCalls(timeout)
	outOfFiles, err = s.sendBatches(m.NextCalls)
	for b := m.NextCalls(batchSize); len(b) > 0; b = m.NextCalls(batchSize) { // Resume the connections that a failure has left detached.
		resume(b)
	}
	return outOfFiles, err
}

// notificationSource is an upstream whose notifications go to the new process. Each MQTT client's notifications must stay in order.
// So every batch lists the pending clients, for which the old process may send more, and the new process holds back its newer notifications
// for those clients. Until the first batch, every client counts as pending (AllPending).
type notificationSource struct {
	name string
	Notifier
	lastSent exhook.PassedNotifications // Only Pending and AllPending are used.
}

// passNotifications sends the upstream's queued notifications. It returns false if the new process does not take them: then the upstream
// delivers its notifications itself.
func (s *Sender) passNotifications(ctx context.Context, p *notificationSource) bool {
	for ctx.Err() == nil {
		batch := p.TakeNotifications()
		pendingUnchanged := batch.AllPending == p.lastSent.AllPending && slices.Equal(batch.Pending, p.lastSent.Pending)
		if len(batch.Notifications) == 0 && pendingUnchanged {
			break
		}
		if m, err := s.request(message{Kind: notifications, Upstream: p.name, Notifications: batch}); err != nil || m.Refused {
			p.KeepNotifications(batch)
			return false
		}
		p.lastSent.Pending, p.lastSent.AllPending = batch.Pending, batch.AllPending
	}
	return true
}

// Remaining is what the old process still has after [Sender.Complete]. After two upgrades in quick succession, the old process's own
// predecessor may still be running, and handing connections over to it.
type Remaining struct {
	Own       func() int          // Counts the old process's connections.
	Earlier   func() int          // Counts the connections of its predecessors.
	Unserved  func() int          // Counts the connections in Own and Earlier that are still being set up.
	Stalled   func() bool         // True if its notification queues are empty or stuck.
	Notifiers map[string]Notifier // By upstream name.
}

// Linger runs after [Sender.Complete], until ctx or the new process ends, and then closes the channel. It hands over late connections
// (those whose setup has finished since), reports how many connections are left, and passes on notifications.
func (s *Sender) Linger(ctx context.Context, r Remaining) {
	defer s.Close()
	defer s.endLateHandover()
	var sources []*notificationSource
	for _, name := range s.hooks {
		if u := r.Notifiers[name]; u != nil {
			sources = append(sources, &notificationSource{name: name, Notifier: u, lastSent: exhook.PassedNotifications{AllPending: true}})
		}
	}
	var lastReport time.Time
	for ctx.Err() == nil {
		sources = slices.DeleteFunc(sources, func(p *notificationSource) bool { return !s.passNotifications(ctx, p) })
		// sendLate ends the late handover once neither this process nor its predecessor has more to send. So count first: otherwise the
		// predecessor's last connection could arrive after the sending but before the counting, and be left behind.
		earlier := r.Earlier()
		predecessorHasConns := earlier > 0
		if s.sendLate(predecessorHasConns) != nil {
			break
		}
		if time.Since(lastReport) >= drainingInterval {
			lastReport = time.Now()
			// If the new process shuts down, it waits for this one, but may give up if stalled is set. Predecessors may still be delivering.
			total, inSetup, stalled := earlier+r.Own(), r.Unserved(), earlier == 0 && r.Stalled()
			if err := s.Draining(total, inSetup, stalled); err != nil {
				break
			}
		}
		pause := drainingInterval
		switch {
		case len(sources) > 0:
			pause = notificationPollInterval
		case s.lateHandover != nil:
			pause = retryInterval
		}
		beat.Sleep(ctx, pause)
	}
	for _, p := range sources {
		p.KeepNotifications(exhook.PassedNotifications{}) // Nothing to put back; only resume the deliveries.
	}
}

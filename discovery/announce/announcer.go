package announce

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/beat"
)

// Options are the settings that an [Announcer] keeps for its lifetime.
type Options struct {
	Log      *slog.Logger
	ClientID string   // prefix of the MQTT client ids of checks
	Before   Handover // from the previous process; zero = none
}

// Announcer announces the endpoints of this host. Its methods may be called concurrently.
type Announcer struct {
	log          *slog.Logger
	clientID     string
	tasksChanged chan struct{} // wakes Run

	mu         sync.Mutex // Also held during calls to gossip, to keep announcements in order.
	config     Config
	startup    startup
	containers []docker.Container // The latest list from Docker.
	entries    []*entry           // Refused entries come last.
}

// New returns an Announcer that announces nothing before Configure, and checks nothing before Run.
func New(o Options) *Announcer {
	return &Announcer{
		log: o.Log, clientID: o.ClientID, tasksChanged: make(chan struct{}, 1),
		containers: o.Before.Containers, entries: o.Before.entries(), startup: startup{done: len(o.Before.Endpoints) > 0},
	}
}

// Configure replaces what is announced. An endpoint that stays keeps its health, and its check goes on unless it differs.
func (a *Announcer) Configure(c Config) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.config = c
	if c.Docker == nil {
		a.containers = nil
	}
	a.syncEntries()
}

// Run checks the endpoints and follows the containers until ctx ends.
func (a *Announcer) Run(ctx context.Context) {
	running := make(map[any]func()) // functions that stop a task
	overdue, retry := time.After(maxStartup), time.Tick(startupRetry)
	for ctx.Err() == nil {
		wanted := a.tasks()
		for key, stop := range running {
			if wanted[key] == nil {
				stop()
				delete(running, key)
			}
		}
		for key, task := range wanted {
			if running[key] == nil {
				running[key] = startTask(ctx, task)
			}
		}
		select {
		case <-ctx.Done():
		case <-a.tasksChanged:
		case <-overdue:
			a.startupOverdue()
		case <-retry:
			if isDone := a.retryStartup(); isDone {
				retry = nil
			}
		}
	}
	for _, stop := range running {
		stop()
	}
}

// tasks returns what should run now: each entry's health check, and the Docker agent.
func (a *Announcer) tasks() map[any]func(context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	tasks := make(map[any]func(context.Context))
	if agent, known := a.config.Docker, a.containers; agent != nil {
		tasks[agent] = func(ctx context.Context) {
			agent.Run(ctx, known, func(all []docker.Container) { a.setContainers(agent, all) })
		}
	}
	for _, e := range a.entries {
		if e.refusal == "" && e.Check.Type != "none" {
			tasks[e] = func(ctx context.Context) { a.runChecks(ctx, e) }
		}
	}
	return tasks
}

// startTask runs a task in a goroutine. The function it returns ends the task and waits for that.
func startTask(ctx context.Context, task func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		task(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}

// setContainers is called with all containers when one of them changes.
func (a *Announcer) setContainers(from *docker.Agent, all []docker.Container) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if from != a.config.Docker {
		return // A reload has replaced that Docker agent.
	}
	a.containers = all
	a.startup.containersListed = true
	a.syncEntries()
}

// syncEntries brings the entries in line with the configuration and the containers, and announces them. a.mu is held.
func (a *Announcer) syncEntries() {
	before := make(map[endpointKey][]*entry, len(a.entries))
	for _, e := range a.entries {
		before[e.key()] = append(before[e.key()], e)
	}
	a.entries = a.buildEntries()
	for i, e := range a.entries {
		a.entries[i] = a.carryOverHealth(e, before[e.key()])
		a.entries[i].setContainerState(e.docker)
	}
	a.announce()
	beat.Wake(a.tasksChanged)
}

// announce gives gossip all endpoints that no longer wait for their first successful check. a.mu is held.
func (a *Announcer) announce() {
	if !a.finishStartup() {
		return
	}
	var all []gossip.Announcement
	for _, e := range a.entries {
		if e.health.isPublished() {
			all = append(all, e.announcement())
		}
	}
	if err := a.config.Node.Announce(all); err != nil { // Unexpected, because each announcement was validated.
		a.log.Error("announcements cannot be updated", "error", err)
	}
}

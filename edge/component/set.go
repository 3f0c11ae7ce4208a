package component

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/mqedge/mqedge/edge/upgrade/handover"
)

// Set holds the running components of a process. A reload changes it through a [Plan].
//
// Before a replaced or removed component stops, its Linger finishes open work. Leave runs instead if nothing replaces the component, for
// example to leave the gossip cluster. A removed component that is still in use keeps running, and is called departed.
//
// A Set is not safe for concurrent use. The exceptions are three steps of an upgrade, SaveAgain, Resume and Arrived, after the last call of
// [Set.Add]. They only use residents, the components that no reload changes.
type Set struct {
	log          *slog.Logger
	residents    []Resident
	inherited    *handover.State            // The previous process's state. Nil after the first commit.
	parts        []*part                    // In start order.
	leaving      map[string]<-chan struct{} // By name. Closed when a component has run its Leave and stopped.
	finishing    sync.WaitGroup             // Running Linger and Leave calls.
	finishCtx    context.Context            // Passed to Linger and Leave. Close cancels it.
	cancelFinish context.CancelFunc
	faults       Faults
}

// part is a component without its type parameter. [Spec] explains the functions.
type part struct {
	name                string
	settings            any
	value               any
	continued, replaced *part // The running part that this planned part continues or replaces. Nil after the commit.
	departed            bool  // The configuration no longer has it. It runs while inUse returns true.

	configure, close   func()
	run, linger, leave func(context.Context)
	inUse              func() bool
	save               func(*handover.State) error // Nil if the component is stateless.

	cancel  context.CancelFunc // Stops run. Nil until run has started.
	runDone chan struct{}
}

// NewSet returns a set without components.
func NewSet(log *slog.Logger) *Set {
	s := &Set{log: log, leaving: make(map[string]<-chan struct{})}
	s.finishCtx, s.cancelFinish = context.WithCancel(context.Background())
	return s
}

// Plan begins a change of the set.
func (s *Set) Plan() *Plan {
	p := &Plan{set: s, planned: map[string]*part{}, running: make(map[string]*part)}
	for _, c := range s.parts {
		p.running[c.name] = c
	}
	return p
}

// Stop stops the named components in reverse start order, and returns when they have ended.
func (s *Set) Stop(names ...string) {
	s.stop(func(c *part) bool { return slices.Contains(names, c.name) })
}

// Close stops all components, including those still in Linger or Leave. Do not use the set afterwards.
func (s *Set) Close() {
	s.stop(func(*part) bool { return true })
	s.cancelFinish()
	s.finishing.Wait()
}

func (s *Set) stop(match func(*part) bool) {
	for _, c := range slices.Backward(s.parts) {
		if match(c) {
			c.stop()
		}
	}
	s.parts = slices.DeleteFunc(s.parts, match)
}

// Departed returns the components of a type that the configuration no longer has, but that may still be in use.
func Departed[T any](s *Set) []T { return ofType[T](s, true) }

// Current returns the components of a type that the latest plan uses.
func Current[T any](s *Set) []T { return ofType[T](s, false) }

func ofType[T any](s *Set, departed bool) []T {
	var all []T
	for _, c := range s.parts {
		if v, ok := c.value.(T); ok && c.departed == departed {
			all = append(all, v)
		}
	}
	return all
}

// awaitLeaving waits for the end of a component's Leave, before a plan opens another component of that name.
func (s *Set) awaitLeaving(name string) {
	if left := s.leaving[name]; left != nil {
		<-left
		delete(s.leaving, name)
	}
}

// stopAfter runs finish, the component's Linger or Leave, in the background and then stops c. If finish is nil, it stops c at once.
func (s *Set) stopAfter(c *part, finish func(context.Context)) (stopped <-chan struct{}) {
	done := make(chan struct{})
	if finish == nil {
		c.stop()
		close(done)
		return done
	}
	s.finishing.Go(func() {
		defer close(done)
		finish(s.finishCtx)
		c.stop()
	})
	return done
}

func (c *part) start() {
	if c.run == nil || c.cancel != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	run, ended := c.run, make(chan struct{}) // The goroutine must not keep c, which the next commit replaces.
	c.cancel, c.runDone = cancel, ended
	go func() {
		defer close(ended)
		run(ctx)
	}()
}

func (c *part) stop() {
	if c.cancel != nil {
		c.cancel()
		<-c.runDone
	}
	c.close()
}

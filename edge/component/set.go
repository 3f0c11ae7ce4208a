package component

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/mqedge/mqedge/edge/upgrade/handover"
)

// Set has the components that run. It is not safe for concurrent use, except for the methods that only concern
// residents once these have been added: SaveAgain, Resume and Arrived.
type Set struct {
	log       *slog.Logger
	residents []Resident
	inherited *handover.State            // of the previous process; nil after the first commit
	parts     []*part                    // in the order of their start
	leaving   map[string]<-chan struct{} // closed when the component has stopped
	lingering sync.WaitGroup
	living    context.Context // ends when nothing may linger any more
	end       context.CancelFunc
	faults    Faults
}

// part is a component of any type.
type part struct {
	name           string
	settings       any
	value          any
	kept, replaced *part // of the set before the commit, nil after it
	departed       bool  // the last plan did not use it

	configure, close   func()
	run, linger, leave func(context.Context)
	inUse              func() bool
	save               func(*handover.State) error // nil if it is stateless

	cancel context.CancelFunc // of run; nil before it has started
	ended  chan struct{}
}

// NewSet returns a set without components.
func NewSet(log *slog.Logger) *Set {
	s := &Set{log: log, leaving: make(map[string]<-chan struct{})}
	s.living, s.end = context.WithCancel(context.Background())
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

// Stop stops the components of these names, the one that started last first, and returns when they have ended.
func (s *Set) Stop(names ...string) {
	s.stop(func(c *part) bool { return slices.Contains(names, c.name) })
}

// Close stops all components, also those that linger. The set is not used any more.
func (s *Set) Close() {
	s.stop(func(*part) bool { return true })
	s.end()
	s.lingering.Wait()
}

func (s *Set) stop(which func(*part) bool) {
	for _, c := range slices.Backward(s.parts) {
		if which(c) {
			c.stop()
		}
	}
	s.parts = slices.DeleteFunc(s.parts, which)
}

// Departed returns the components of a type that are kept because something depends on them.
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

func (s *Set) awaitLeaving(name string) {
	if left := s.leaving[name]; left != nil {
		<-left
		delete(s.leaving, name)
	}
}

// retire stops a component after a last duty, if it has one, which is not waited for.
func (s *Set) retire(c *part, duty func(context.Context)) (stopped <-chan struct{}) {
	done := make(chan struct{})
	if duty == nil {
		c.stop()
		close(done)
		return done
	}
	s.lingering.Go(func() {
		defer close(done)
		duty(s.living)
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
	c.cancel, c.ended = cancel, ended
	go func() {
		defer close(ended)
		run(ctx)
	}()
}

func (c *part) stop() {
	if c.cancel != nil {
		c.cancel()
		<-c.ended
	}
	c.close()
}

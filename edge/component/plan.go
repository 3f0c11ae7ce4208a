package component

import (
	"context"
	"reflect"
	"slices"

	"github.com/mqedge/mqedge/edge/upgrade/handover"
)

// Spec says how a component is made and run. Name, Open, and either State or Stateless are required.
type Spec[T any] struct {
	Name string // unique in a plan

	// State declares what the component passes to the next process in an upgrade.
	State State[T]
	// Stateless declares that it passes on nothing, and says why nothing is missed.
	Stateless string

	// Settings are what cannot change while the component runs: with others it is replaced. They are compared with [reflect.DeepEqual].
	Settings any
	// Open makes the component and starts nothing. It is the only function that may fail, so it checks whatever the others rely on. It gets
	// the component that it replaces, if there is one, which goes on until the commit.
	Open func(replaced T) (T, error)
	// Configure puts in force what may change. It is called at each commit, the first time before Run.
	Configure func(T)
	// Run is the component's life. It returns soon after ctx has ended. It outlives reloads, so it should capture only the values that it needs,
	// and not the configuration.
	Run func(ctx context.Context, c T)
	// Close gives back what Open took, after Run has returned. If the plan is aborted, it gets a component that was never configured, and must
	// leave the one alone that this was to replace.
	Close func(T)

	// Linger is for a component that goes on for a while after it was replaced or is not used any more. It is stopped when Linger returns.
	Linger func(ctx context.Context, c T)
	// Leave is for a component that has to end something before it stops, unless another one replaces it. A new component of the same name is not opened before
	// the old one has stopped.
	Leave func(ctx context.Context, c T)
	// InUse is for a component that is kept, though no plan uses it, as long as something depends on it. A later plan may use it again.
	InUse func(T) bool
	// Departed adds a component as if an earlier plan had used it and this one did not. It is for what the previous process kept, and requires InUse.
	Departed bool
}

// Plan is the set of components that a new configuration needs.
type Plan struct {
	set     *Set
	running map[string]*part // of the set, by name
	next    []*part
	planned map[string]*part // of next, by name
	undo    []func()
}

// Use adds a component to the plan and returns it: the one that runs, or one that was opened.
func Use[T any](p *Plan, s Spec[T]) (T, error) {
	var c T
	if err := s.State.check(s.Name, s.Stateless); err != nil {
		return c, err
	}
	if err := s.State.restore(p.set, s.Name, p.set.inherited); err != nil {
		return c, err
	}
	next := &part{name: s.Name, settings: s.Settings, departed: s.Departed}
	old := p.running[s.Name]
	if old != nil {
		c, _ = old.value.(T)
	}
	if old != nil && reflect.DeepEqual(old.settings, s.Settings) && !p.set.faults.ReplaceAll {
		next.kept, next.cancel, next.ended = old, old.cancel, old.ended
	} else {
		p.set.awaitLeaving(s.Name)
		var err error
		if c, err = s.Open(c); err != nil {
			return c, err
		}
		next.replaced = old
		if s.Close != nil {
			p.undo = append(p.undo, func() { s.Close(c) })
		}
	}
	next.value = c
	next.configure, next.close = bind(s.Configure, c), bind(s.Close, c)
	next.run, next.linger, next.leave = bindContext(s.Run, c), bindContext(s.Linger, c), bindContext(s.Leave, c)
	if inUse := s.InUse; inUse != nil { // The closure must not capture the whole Spec, whose Open refers to the configuration.
		next.inUse = func() bool { return inUse(c) }
	}
	if save := s.State.Save; save != nil {
		next.save = func(h *handover.State) error { return save(c, h) }
	}
	p.next, p.planned[s.Name] = append(p.next, next), next
	return c, p.set.faults.afterUse(next)
}

// Planned returns the component with this name if the plan has it already, so that several users can share it.
func Planned[T any](p *Plan, name string) (c T, ok bool) {
	if planned := p.planned[name]; planned != nil {
		c, ok = planned.value.(T)
	}
	return c, ok
}

// Then adds a step between the start of what stands before it in the plan and the start of what comes after it.
func (p *Plan) Then(step func()) { p.next = append(p.next, &part{configure: step}) }

func bind[T any](f func(T), c T) func() {
	if f == nil {
		return func() {}
	}
	return func() { f(c) }
}

// bindContext returns nil for nil.
func bindContext[T any](f func(context.Context, T), c T) func(context.Context) {
	if f == nil {
		return nil
	}
	return func(ctx context.Context) { f(ctx, c) }
}

// Abort closes what was opened for the plan, the last first.
func (p *Plan) Abort() {
	for _, f := range slices.Backward(p.undo) {
		f()
	}
}

// Commit puts the plan in force. It cannot fail, and the plan must not be used afterwards.
// Components that are not used any more stop first, so that none of them changes what is configured after that.
func (p *Plan) Commit() {
	s, before := p.set, p.set.parts
	used := make(map[*part]bool)
	for _, c := range p.next {
		used[c.kept], used[c.replaced] = true, true
	}
	var departed []*part
	for _, old := range slices.Backward(before) {
		switch {
		case used[old]:
		case old.inUse != nil && (!old.departed || old.inUse()): // something may just begin to depend on one that departs now
			old.departed = true
			departed = append(departed, old)
		case old.leave != nil:
			s.leaving[old.name] = s.retire(old, old.leave)
		default:
			s.retire(old, old.linger)
		}
	}
	slices.Reverse(departed)
	s.parts = departed
	for _, c := range p.next {
		if c.replaced != nil {
			s.retire(c.replaced, c.replaced.linger)
		}
		c.configure()
		c.start()
		c.kept, c.replaced, c.configure = nil, nil, nil
		if c.name != "" {
			s.parts = append(s.parts, c)
		}
	}
	s.inherited = nil
	// The functions of components may refer to the plan. If it kept the previous components, each configuration would keep all earlier ones in memory.
	*p = Plan{}
}

package component

import (
	"context"
	"reflect"
	"slices"

	"github.com/mqedge/mqedge/edge/upgrade/handover"
)

// Spec describes a component: a part of the process that a reload keeps, replaces or stops, such as a listening socket. Name, Open, and
// either State or Stateless are required.
//
// The life cycle is Open, Configure, Run, Close. Before Run is canceled, a component that a reload
//   - replaces runs Linger;
//   - removes keeps running while it is InUse, and is called departed meanwhile. Then it runs Leave if that is set, or else Linger.
type Spec[T any] struct {
	Name string // Unique in a plan.

	// State declares what the component passes to the next process in an upgrade.
	State State[T]
	// Stateless is the reason why the component needs to pass on nothing.
	Stateless string

	// Settings cannot change while the component runs. If they differ, by [reflect.DeepEqual], the component is replaced.
	Settings any
	// Open creates the component without starting it. Only Open may fail, so it checks whatever the other functions rely on. The replaced
	// component, if there is one, keeps running until the commit.
	Open func(replaced T) (T, error)
	// Configure applies what may change while the component runs. It is called at each commit, the first time before Run.
	Configure func(T)
	// Run is the component's goroutine, and must return soon after ctx has ended. It outlives reloads, so it should capture only the values
	// that it needs, and not the configuration.
	Run func(ctx context.Context, c T)
	// Close releases what Open acquired, after Run has returned. If the plan is aborted, Close gets a component that was never configured,
	// and must not disturb the old component, which keeps running.
	Close func(T)

	// Linger delays the stop until it returns, for example so that open requests can finish.
	Linger func(ctx context.Context, c T)
	// Leave does final work, such as leaving the gossip cluster. A later plan waits for the component to stop before it opens one of the
	// same name.
	Leave func(ctx context.Context, c T)
	// InUse reports whether a departed component is still needed, such as a pool that has connections. Each commit after the removal calls
	// it, unless that plan uses the component again.
	InUse func(T) bool
	// Departed adds a component that the configuration has already removed, such as a listener whose connections an upgrade hands over. It
	// requires InUse.
	Departed bool
}

// Plan is the set of components that a new configuration needs.
type Plan struct {
	set     *Set
	running map[string]*part // The set's components, by name.
	next    []*part
	planned map[string]*part // The components in next, by name.
	undo    []func()
}

// Use adds a component to the plan. It returns the running component if the settings are unchanged, and otherwise opens a new one.
func Use[T any](p *Plan, s Spec[T]) (T, error) {
	var c T
	if err := s.State.validate(s.Name, s.Stateless); err != nil {
		return c, err
	}
	// After an upgrade, this decodes the previous process's state into a variable that Open can read; see [Carry].
	if err := s.State.restore(p.set, s.Name, p.set.inherited); err != nil {
		return c, err
	}
	next := &part{name: s.Name, settings: s.Settings, departed: s.Departed}
	old := p.running[s.Name]
	if old != nil {
		c, _ = old.value.(T)
	}
	unchanged := old != nil && reflect.DeepEqual(old.settings, s.Settings)
	if unchanged && !p.set.faults.ReplaceAll { // Only tests inject faults.
		next.continued, next.cancel, next.runDone = old, old.cancel, old.runDone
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

// Then adds a step that Commit runs after starting the components added so far, and before starting the later ones.
func (p *Plan) Then(step func()) { p.next = append(p.next, &part{configure: step}) }

func bind[T any](f func(T), c T) func() {
	if f == nil {
		return func() {}
	}
	return func() { f(c) }
}

// bindContext, unlike bind, returns nil if f is nil.
func bindContext[T any](f func(context.Context, T), c T) func(context.Context) {
	if f == nil {
		return nil
	}
	return func(ctx context.Context) { f(ctx, c) }
}

// Abort closes the components that the plan has opened, in reverse order.
func (p *Plan) Abort() {
	for _, f := range slices.Backward(p.undo) {
		f()
	}
}

// Commit puts the plan in force. It cannot fail, and the plan must not be used afterwards.
// Removed components stop first, so that they cannot overwrite what the new components' Configure sets. A replaced component stops, or
// begins to Linger, just before its successor starts.
func (p *Plan) Commit() {
	s, before := p.set, p.set.parts
	hasSuccessor := make(map[*part]bool)
	for _, c := range p.next {
		hasSuccessor[c.continued], hasSuccessor[c.replaced] = true, true // nil keys are harmless.
	}
	var departed []*part
	for _, old := range slices.Backward(before) {
		justRemoved := !old.departed
		switch {
		case hasSuccessor[old]: // The next loop handles it.
		case old.inUse != nil && (justRemoved || old.inUse()):
			// A component that was just removed stays until the next commit even if it is idle, because something may be about to use it.
			old.departed = true
			departed = append(departed, old)
		case old.leave != nil:
			s.leaving[old.name] = s.stopAfter(old, old.leave)
		default:
			s.stopAfter(old, old.linger)
		}
	}
	slices.Reverse(departed)
	s.parts = departed
	for _, c := range p.next {
		if c.replaced != nil {
			s.stopAfter(c.replaced, c.replaced.linger)
		}
		c.configure()
		c.start()
		c.continued, c.replaced, c.configure = nil, nil, nil
		if c.name != "" {
			s.parts = append(s.parts, c)
		}
	}
	s.inherited = nil
	// The functions of components may refer to the plan. If it kept the previous components, each configuration would keep all earlier ones in memory.
	*p = Plan{}
}

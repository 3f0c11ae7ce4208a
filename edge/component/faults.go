package component

// Faults bring about what no configuration can on demand. With them, tests fail a plan at each of its components without having a list of those.
type Faults struct {
	// ReplaceAll makes a plan replace the running components whatever their settings. Such a plan must be aborted.
	ReplaceAll bool
	// AfterUse is called when a component has been added to a plan, and [Use] returns its error. It may be nil.
	AfterUse func(Step) error
}

// Step is a component that has been added to a plan.
type Step struct {
	Name     string
	Fate     Fate
	HasState bool // It passes something on in an upgrade.
}

// Fate is what a plan does with a component.
type Fate string

const (
	New      Fate = "new"
	Kept     Fate = "kept"
	Replaced Fate = "replaced"
)

// Inject applies faults to later plans. The zero value ends them.
func (s *Set) Inject(f Faults) { s.faults = f }

func (f Faults) afterUse(c *part) error {
	if f.AfterUse == nil {
		return nil
	}
	step := Step{Name: c.name, Fate: New, HasState: c.save != nil}
	switch {
	case c.kept != nil:
		step.Fate = Kept
	case c.replaced != nil:
		step.Fate = Replaced
	}
	return f.AfterUse(step)
}

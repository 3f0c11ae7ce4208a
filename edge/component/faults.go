package component

// Faults is fault injection for tests. It lets a test fail a [Plan], the preparation of a reload, at each component in turn. No
// configuration could cause all these failures.
type Faults struct {
	// ReplaceAll makes a plan replace even the components whose settings are unchanged. Such a plan must end with [Plan.Abort], not Commit.
	ReplaceAll bool
	// AfterUse is called when a component has been added to a plan, and [Use] returns its error. It may be nil.
	AfterUse func(Step) error
}

// Step is a component that has been added to a plan.
type Step struct {
	Name     string
	Fate     Fate
	HasState bool // The component passes state on in an upgrade.
}

// Fate is what a plan does with a component.
type Fate string

const (
	New      Fate = "new"
	Kept     Fate = "kept"
	Replaced Fate = "replaced"
)

// Inject applies faults to later plans. The zero value turns injection off.
func (s *Set) Inject(f Faults) { s.faults = f }

func (f Faults) afterUse(c *part) error {
	if f.AfterUse == nil {
		return nil
	}
	step := Step{Name: c.name, Fate: New, HasState: c.save != nil}
	switch {
	case c.continued != nil:
		step.Fate = Kept
	case c.replaced != nil:
		step.Fate = Replaced
	}
	return f.AfterUse(step)
}

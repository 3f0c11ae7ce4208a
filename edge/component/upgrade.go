package component

import (
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/edge/upgrade/handover"
)

// Resident is a component that lives as long as the process and is not part of any plan. The set only manages its state in upgrades.
type Resident struct {
	Name  string
	Value any

	// Exactly one of State and Stateless must be set, as in a [Spec]. The state is restored before the first plan.
	State     State[any]
	Stateless string // The reason why it passes on no state.
	// Refresh is for state that goes on changing during an upgrade. It is saved and restored a second time when the connections
	// have been handed over, if the system supports that.
	Refresh bool

	// Resume is called in the old process after an upgrade has failed, whether or not the state had been saved. It may be nil.
	Resume func()
}

// Add adds residents. Their states are saved and restored in this order. Call it before [Set.Inherit].
func (s *Set) Add(residents ...Resident) error {
	for _, r := range residents {
		if err := r.State.validate(r.Name, r.Stateless); err != nil {
			return err
		}
	}
	s.residents = append(s.residents, residents...)
	return nil
}

// Residents returns the residents.
func (s *Set) Residents() []Resident { return slices.Clone(s.residents) }

// Inherit restores the residents from the state of the previous process, and keeps h for the components of the first plan.
func (s *Set) Inherit(h *handover.State) error {
	for _, r := range s.residents {
		if err := r.State.restore(s, r.Name, h); err != nil {
			return err
		}
	}
	s.inherited = h
	return nil
}

// Inherited returns the state of the previous process if this is the first plan after an upgrade, and nil otherwise.
func (p *Plan) Inherited() *handover.State { return p.set.inherited }

// Save adds the state of all components to h, including those that a reload has removed (departed) but that are still in use. If the
// upgrade fails, the caller calls [Set.Resume].
func (s *Set) Save(h *handover.State) error {
	if err := s.saveResidents(h, false); err != nil {
		return err
	}
	for _, c := range s.parts {
		if c.save == nil || c.departed && !c.inUse() {
			continue
		}
		if err := c.save(h); err != nil {
			return fmt.Errorf("cannot save the state of %s: %w", c.name, err)
		}
	}
	return nil
}

// SaveAgain adds the state of the residents that have Refresh set.
func (s *Set) SaveAgain(h *handover.State) error { return s.saveResidents(h, true) }

func (s *Set) saveResidents(h *handover.State, refreshOnly bool) error {
	for _, r := range s.residents {
		if r.State.Save == nil || refreshOnly && !r.Refresh {
			continue
		}
		if err := r.State.Save(r.Value, h); err != nil {
			return fmt.Errorf("cannot save the state of %s: %w", r.Name, err)
		}
	}
	return nil
}

// Resume tells the residents that an upgrade has failed and this process continues.
func (s *Set) Resume() {
	for _, r := range s.residents {
		if r.Resume != nil {
			r.Resume()
		}
	}
}

// Arrived refreshes the residents once the connections of the previous process have been handed over to this one. h is the result of
// [Set.SaveAgain], or nil if the previous process has sent none. It is too late for the upgrade to fail, so errors are only logged.
func (s *Set) Arrived(h *handover.State) {
	for _, r := range s.residents {
		if r.Refresh {
			_ = r.State.Optional().restore(s, r.Name, h) // Optional state returns no error.
		}
	}
}

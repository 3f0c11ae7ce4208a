package component

import (
	"errors"
	"fmt"

	"github.com/mqedge/mqedge/edge/upgrade/handover"
)

// ErrUndeclared is returned for a component that does not say what becomes of its state in an upgrade.
var ErrUndeclared = errors.New("a component must set either State or Stateless")

// State declares what a component passes to the next process in an upgrade. For the usual case of one value, use [Carry] if reloads manage
// the component through a [Plan], and [Keep] if it is a [Resident], which lives as long as the process.
type State[T any] struct {
	// Save adds the state of a component to the handover. An error makes the upgrade fail.
	Save func(T, *handover.State) error
	// Restore reads the state of the previous process. For a component of a plan it is called before [Spec].Open. It may be nil. An error
	// makes the upgrade fail, unless the state is optional.
	Restore func(*handover.State) error

	optional bool
}

// Carry declares the state of a component of a plan. The result of save is stored at path in the handover's JSON document. The next process
// decodes it into *inherited, for the [Spec]'s Open and Configure to read. Only the first plan after an upgrade sets *inherited.
func Carry[T, S any](inherited *S, save func(T) S, path ...string) State[T] {
	return State[T]{
		Save: func(c T, h *handover.State) error { return h.Put(save(c), path...) },
		Restore: func(h *handover.State) error {
			var decoded S // An error must not leave a partial value in *inherited.
			found, err := h.Get(&decoded, path...)
			if found && err == nil {
				*inherited = decoded
			}
			return err
		},
	}
}

// Keep declares the state of a [Resident]: save returns it, and the next process passes it to restore, if the previous one had any.
// Without a path, the fields of S are keys at the top of the document.
func Keep[S any](save func() S, restore func(S), path ...string) State[any] {
	return State[any]{
		Save: func(_ any, h *handover.State) error { return h.Put(save(), path...) },
		Restore: func(h *handover.State) error {
			var decoded S
			found, err := h.Get(&decoded, path...)
			if found && err == nil {
				restore(decoded)
			}
			return err
		},
	}
}

// Optional marks state that is not worth a failed upgrade. If it cannot be restored, the next process logs a warning and starts
// without it.
func (s State[T]) Optional() State[T] {
	s.optional = true
	return s
}

// validate requires exactly one of a Save function and a reason for being stateless.
func (s State[T]) validate(name, statelessReason string) error {
	if (s.Save == nil) == (statelessReason == "") {
		return fmt.Errorf("%s: %w", name, ErrUndeclared)
	}
	return nil
}

// restore reads the state of the component with this name from h, which is nil if there was no upgrade.
func (s State[T]) restore(set *Set, name string, h *handover.State) error {
	if h == nil || s.Restore == nil {
		return nil
	}
	err := s.Restore(h)
	switch {
	case err == nil:
		return nil
	case s.optional:
		set.log.Warn("cannot restore a part of the previous process's state; continuing without it", "component", name, "error", err)
		return nil
	}
	return fmt.Errorf("cannot restore the state of %s from the previous process: %w; restart mqedge instead", name, err)
}

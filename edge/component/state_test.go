package component_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/internal/test/must"
)

func newSet() *component.Set { return component.NewSet(slog.New(slog.DiscardHandler)) }

// counter is a component whose value is one more than that of the previous process.
func counter(name string) component.Spec[int] {
	var before int
	return component.Spec[int]{
		Name: name, State: component.Carry(&before, func(n int) int { return n }, "counters", name),
		Open: func(int) (int, error) { return before + 1, nil },
	}
}

func commit(t *testing.T, s *component.Set, specs ...component.Spec[int]) {
	t.Helper()
	p := s.Plan()
	for _, spec := range specs {
		if _, err := component.Use(p, spec); err != nil {
			t.Fatal(err)
		}
	}
	p.Commit()
}

// saved returns what save writes, as the next process gets it.
func saved(t *testing.T, save func(*handover.State) error) *handover.State {
	t.Helper()
	h := handover.New("")
	if err := save(h); err != nil {
		t.Fatal(err)
	}
	data, _, err := h.Encode()
	if err == nil {
		h, err = handover.Decode(data, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestAComponentWithoutADeclarationIsRejected(t *testing.T) {
	neither, both := counter("neither"), counter("both")
	neither.State, both.Stateless = component.State[int]{}, "it has no state"
	for _, spec := range []component.Spec[int]{neither, both} {
		if _, err := component.Use(newSet().Plan(), spec); !errors.Is(err, component.ErrUndeclared) || !strings.Contains(err.Error(), spec.Name) {
			t.Errorf("%s: %v", spec.Name, err)
		}
	}
	if err := newSet().Add(component.Resident{Name: "resident"}); !errors.Is(err, component.ErrUndeclared) {
		t.Errorf("resident: %v", err)
	}
}

func TestOnlyTheFirstPlanInheritsState(t *testing.T) {
	old, next := newSet(), newSet()
	commit(t, old, counter("a"), counter("b"))
	must.Succeed(t, next.Inherit(saved(t, old.Save)))
	commit(t, next, counter("a"))
	commit(t, next, counter("a"), counter("b"))
	if got := component.Current[int](next); !slices.Equal(got, []int{2, 1}) {
		t.Errorf("got %v, want a to continue and b to start anew", got)
	}
}

func TestDepartedComponentsAreSavedWhileTheyAreInUse(t *testing.T) {
	s, used, unused := newSet(), counter("used"), counter("unused")
	used.Departed, used.InUse = true, func(int) bool { return true }
	unused.Departed, unused.InUse = true, func(int) bool { return false }
	commit(t, s, used, unused)
	if got := component.Departed[int](s); len(got) != 2 {
		t.Errorf("departed: %v", got)
	}
	if keys, err := saved(t, s.Save).Keys("counters"); err != nil || !slices.Equal(keys, []string{"used"}) {
		t.Errorf("saved: %q, %v", keys, err)
	}
}

func TestUndecodableStateFailsTheUpgradeUnlessItIsOptional(t *testing.T) {
	var log strings.Builder
	s := component.NewSet(slog.New(slog.NewTextHandler(&log, nil)))
	must.Succeed(t, s.Inherit(saved(t, func(h *handover.State) error { return h.Put("text", "counters", "a") })))
	spec := counter("a")
	if _, err := component.Use(s.Plan(), spec); err == nil || !strings.Contains(err.Error(), "state of a from the previous process: key counters.a") {
		t.Errorf("required state: %v", err)
	}
	spec.State = spec.State.Optional()
	if n, err := component.Use(s.Plan(), spec); n != 1 || err != nil || !strings.Contains(log.String(), "key counters.a") {
		t.Errorf("optional state: %d, %v, log %q", n, err, log.String())
	}
}

func TestResidentsFollowTheStepsOfAnUpgrade(t *testing.T) {
	var steps []string
	value := "first"
	resident := func(name string, refresh bool) component.Resident {
		note := func(step string) { steps = append(steps, name+" "+step) }
		return component.Resident{
			Name: name, State: component.Keep(func() string { return value }, note, name), Refresh: refresh,
			Resume: func() { note("resumed") },
		}
	}
	s := newSet()
	must.Succeed(t, s.Add(resident("a", false), resident("b", true)))
	must.Succeed(t, s.Inherit(saved(t, s.Save)))
	value = "second"
	s.Arrived(saved(t, s.SaveAgain))
	s.Resume()
	if want := []string{"a first", "b first", "b second", "a resumed", "b resumed"}; !slices.Equal(steps, want) {
		t.Errorf("got  %q\nwant %q", steps, want)
	}
}

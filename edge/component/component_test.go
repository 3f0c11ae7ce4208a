package component_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/edge/component"
)

// diary has what happened to components, in order. A component that ends does so while the set waits for it.
type diary struct {
	mu    sync.Mutex
	lines []string
}

func (d *diary) note(line string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lines = append(d.lines, line)
}

// reset forgets what happened and returns it.
func (d *diary) reset() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	lines := d.lines
	d.lines = nil
	return lines
}

func (d *diary) expect(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	if got := d.reset(); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// spec is a component whose value is its settings.
func (d *diary) spec(name, settings string) component.Spec[string] {
	note := func(what string) func(string) {
		return func(c string) { d.note(what + " " + name + " " + c) }
	}
	return component.Spec[string]{
		Name: name, Settings: settings, Stateless: "a test",
		Open: func(string) (string, error) {
			note("open")(settings)
			return settings, nil
		},
		Configure: note("configure"), Close: note("close"),
		Run: func(ctx context.Context, c string) {
			<-ctx.Done()
			note("end")(c)
		},
	}
}

func reload(t *testing.T, s *component.Set, specs ...component.Spec[string]) {
	t.Helper()
	p := s.Plan()
	for _, one := range specs {
		if _, err := component.Use(p, one); err != nil {
			t.Fatal(err)
		}
	}
	p.Commit()
	synctest.Wait()
}

func TestAReloadKeepsReplacesStartsAndStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diary
		s := newSet()
		reload(t, s, d.spec("a", "1"))
		d.expect(t, "open a 1", "configure a 1")
		reload(t, s, d.spec("a", "1"), d.spec("b", "1"))
		d.expect(t, "open b 1", "configure a 1", "configure b 1")
		reload(t, s, d.spec("a", "2"))
		d.expect(t, "open a 2", "end b 1", "close b 1", "end a 1", "close a 1", "configure a 2")
		s.Close()
		d.expect(t, "end a 2", "close a 2")
	})
}

func TestComponentsStopInTheReverseOfTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diary
		s := newSet()
		reload(t, s, d.spec("a", ""), d.spec("b", ""), d.spec("c", ""))
		d.reset()
		s.Stop("b")
		d.expect(t, "end b ", "close b ")
		s.Close()
		d.expect(t, "end c ", "close c ", "end a ", "close a ")
	})
}

func TestAPlanThatFailsChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diary
		s := newSet()
		defer s.Close()
		reload(t, s, d.spec("a", "1"))
		d.reset()
		p := s.Plan()
		for _, one := range []component.Spec[string]{d.spec("a", "2"), d.spec("b", "")} {
			if _, err := component.Use(p, one); err != nil {
				t.Fatal(err)
			}
		}
		failed := errors.New("no such file")
		if _, err := component.Use(p, component.Spec[string]{Name: "c", Stateless: "a test", Open: func(string) (string, error) { return "", failed }}); err != failed {
			t.Fatal(err)
		}
		p.Abort()
		d.expect(t, "open a 2", "open b ", "close b ", "close a 2")
	})
}

func TestAComponentLingersBesideTheOneThatReplacesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diary
		s := newSet()
		lingering := func(settings string) component.Spec[string] {
			spec := d.spec("a", settings)
			spec.Linger = func(ctx context.Context, _ string) {
				select {
				case <-ctx.Done():
				case <-time.After(time.Second):
				}
			}
			return spec
		}
		reload(t, s, lingering("1"))
		reload(t, s, lingering("2"))
		d.expect(t, "open a 1", "configure a 1", "open a 2", "configure a 2")
		time.Sleep(time.Second)
		d.expect(t, "end a 1", "close a 1")
		reload(t, s)
		d.expect(t)
		s.Close()
		d.expect(t, "end a 2", "close a 2")
	})
}

func TestAComponentThatLeavesIsWaitedForByTheNextOfItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diary
		s := newSet()
		defer s.Close()
		member := d.spec("a", "1")
		member.Leave = func(context.Context, string) {
			time.Sleep(time.Second)
			d.note("left")
		}
		reload(t, s, member)
		d.reset()
		reload(t, s)
		d.expect(t)
		reload(t, s, member)
		d.expect(t, "left", "end a 1", "close a 1", "open a 1", "configure a 1")
		member.Settings = "2"
		reload(t, s, member)
		d.expect(t, "open a 1", "end a 1", "close a 1", "configure a 1")
		s.Stop("a")
	})
}

func TestAComponentInUseIsKeptUntilNothingDependsOnIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diary
		used := false
		s := newSet()
		defer s.Close()
		depended := d.spec("a", "")
		depended.InUse = func(string) bool { return used }
		reload(t, s, depended)
		d.reset()
		reload(t, s) // something may begin to use it at this moment
		used = true
		reload(t, s)
		d.expect(t)
		reload(t, s, depended)
		d.expect(t, "configure a ")
		reload(t, s)
		used = false
		reload(t, s)
		d.expect(t, "end a ", "close a ")
	})
}

func TestAStepIsTakenBetweenWhatStandsBeforeAndAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diary
		s := newSet()
		defer s.Close()
		p := s.Plan()
		if _, err := component.Use(p, d.spec("a", "")); err != nil {
			t.Fatal(err)
		}
		p.Then(func() { d.note("step") })
		if _, err := component.Use(p, d.spec("b", "")); err != nil {
			t.Fatal(err)
		}
		d.reset()
		p.Commit()
		synctest.Wait()
		d.expect(t, "configure a ", "step", "configure b ")
	})
}

package edge

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

var errInjected = errors.New("the test fails this step")

// renamedFile is fullFile with other names, so that an upgrade to it also adds the components that keep the previous names.
var renamedFile = strings.NewReplacer("devices", "things", "brokers", "nodes").Replace(fullFile)

// failAt fails a plan when the component with this name has been added. It appends the steps up to then.
func failAt(name string, steps *[]component.Step) func(component.Step) error {
	return func(step component.Step) error {
		*steps = append(*steps, step)
		if step.Name == name {
			return errInjected
		}
		return nil
	}
}

// applyWith is a reload with faults. They do not apply to one that auto_reload begins meanwhile.
func (h *harness) applyWith(c *configs.Config, f component.Faults) error {
	return h.life.configure(func(components *component.Set) error {
		components.Inject(f)
		defer components.Inject(component.Faults{})
		return h.apply(components, c, nil)
	})
}

// fullPlan returns the steps of a start with fullFile.
func (s *site) fullPlan() (steps []component.Step) {
	s.t.Helper()
	h := s.newEdge(fullFile, Options{})
	h.components.Inject(component.Faults{AfterUse: failAt("", &steps)})
	must.Succeed(s.t, h.Start())
	h.components.Inject(component.Faults{})
	h.run()
	h.stop()
	h.waitEnd()
	return steps
}

// watchFiles returns a function that waits until the process has no more files than it has now. Connections do not count, because health
// checks and gossip open them at any time. The garbage collector pauses, since it would close what has leaked.
func watchFiles(t *testing.T) (awaitNoMore func()) {
	percent := debug.SetGCPercent(-1)
	t.Cleanup(func() { debug.SetGCPercent(percent) })
	before := lastingFiles(t)
	return func() {
		t.Helper()
		testwait.For(t, func() string {
			for file, count := range lastingFiles(t) {
				if count > before[file] {
					return fmt.Sprintf("%s is open %d times, and was open %d times", file, count, before[file])
				}
			}
			return ""
		})
	}
}

// lastingFiles counts how often the process has each file open, without connected sockets.
func lastingFiles(t *testing.T) map[string]int {
	counts := make(map[string]int)
	for file := range openFiles(t) {
		number, target, _ := strings.Cut(file, " ")
		fd := must.Value(strconv.Atoi(number))(t)
		if _, err := unix.Getpeername(fd); err != nil {
			counts[target]++
		}
	}
	return counts
}

func TestAReloadThatFailsAtAnyStepChangesNothing(t *testing.T) {
	for fate, running := range map[component.Fate]string{component.New: otherFile, component.Kept: fullFile, component.Replaced: fullFile} {
		t.Run(string(fate), func(t *testing.T) {
			s := newSite(t)
			plan := s.fullPlan()
			full, _ := s.parse(fullFile)
			h := s.start(running)
			device := s.connectDevice(h)
			inForce, awaitNoMoreFiles := h.current.Load(), watchFiles(t)

			for _, failing := range plan {
				var steps []component.Step
				err := h.applyWith(full, component.Faults{ReplaceAll: fate == component.Replaced, AfterUse: failAt(failing.Name, &steps)})
				if !errors.Is(err, errInjected) || h.current.Load() != inForce {
					t.Fatalf("a reload that fails at %s ends with the error %v", failing.Name, err)
				}
				if last := steps[len(steps)-1]; fate == component.Replaced && last.Fate != fate {
					t.Errorf("%s was not replaced, but %s", last.Name, last.Fate)
				}
			}

			awaitNoMoreFiles()
			must.Succeed(t, ping(device))
			s.connectDevice(h)
			if running == fullFile {
				s.use(h)
			} else {
				h.text = fullFile
			}
			must.Succeed(t, h.Reload())
			s.use(h)
		})
	}
}

func TestAStartThatFailsAtAnyStepLeavesNothingOpen(t *testing.T) {
	s := newSite(t)
	plan, awaitNoMoreFiles := s.fullPlan(), watchFiles(t)
	for _, failing := range plan {
		h := s.newEdge(fullFile, Options{})
		h.components.Inject(component.Faults{AfterUse: failAt(failing.Name, new([]component.Step))})
		if err := h.Start(); !errors.Is(err, errInjected) {
			t.Fatalf("a start that fails at %s ends with the error %v", failing.Name, err)
		}
	}
	awaitNoMoreFiles()
}

func TestSoakAnUpgradeThatFailsAtAnyStepChangesNothing(t *testing.T) {
	s := newSite(t)
	h := s.start(fullFile)
	device := s.use(h)
	stride := 4
	if testneed.Long() {
		stride = 1
	}
	for failing := 1; ; failing += stride { // It ends with the first upgrade whose plan has fewer steps.
		var steps []component.Step
		_, err := s.upgrade(h, renamedFile, component.Faults{AfterUse: func(step component.Step) error {
			if steps = append(steps, step); len(steps) == failing {
				return errInjected
			}
			return nil
		}})
		must.Succeed(t, ping(device))
		if len(steps) < failing {
			must.Succeed(t, err)
			return
		}
		if err == nil || !strings.Contains(err.Error(), errInjected.Error()) {
			t.Fatalf("an upgrade that fails at %s ends with the error %v", steps[failing-1].Name, err)
		}
		s.use(h)
	}
}

// This test makes the others cover a new kind of component.
func TestTheFullFileHasEveryComponent(t *testing.T) {
	unused := make(map[string]bool)
	for _, file := range must.Value(filepath.Glob("*.go"))(t) {
		for i, line := range strings.Split(string(must.Value(os.ReadFile(file))(t)), "\n") {
			if strings.Contains(line, "component.Use(") && !strings.HasSuffix(file, "_test.go") {
				unused[fmt.Sprintf("%s:%d", file, i+1)] = true
			}
		}
	}
	if len(unused) == 0 {
		t.Fatal("the test does not find the calls of component.Use")
	}
	s := newSite(t)
	h := s.start(fullFile)
	must.Value(s.upgrade(h, renamedFile, component.Faults{AfterUse: func(component.Step) error {
		_, file, line, _ := runtime.Caller(3) // Use calls this function through one other.
		delete(unused, fmt.Sprintf("%s:%d", filepath.Base(file), line))
		return nil
	}}))(t)
	for _, call := range slices.Sorted(maps.Keys(unused)) {
		t.Errorf("%s: no test of mishaps has this component: add its key to fullFile", call)
	}
}

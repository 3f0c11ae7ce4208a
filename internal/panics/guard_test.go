package panics

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/testlog"
)

func TestAPanicIsLoggedWithItsStackAndCounted(t *testing.T) {
	var log testlog.Buffer
	g := NewGuard(log.Logger())
	if !g.Run("a test", func() {}) || g.History().Count != 0 {
		t.Fatalf("a function that returns is reported: %+v", g.History())
	}
	if g.Run("a test", func() { panic("planted") }) {
		t.Error("a function that panics has returned")
	}
	if h := g.History(); h.Count != 1 || h.Place != "a test" || h.Value != "planted" || h.Latest.IsZero() {
		t.Errorf("the history is %+v", h)
	}
	for _, want := range []string{"level=ERROR", `place="a test"`, "panic=planted", "guard_test.go"} {
		if log.Count(want) == 0 {
			t.Errorf("the log lacks %s:\n%s", want, log.String())
		}
	}
}

func TestRepeatedPanicsAreAllCountedButNeitherFloodTheLogNorHideOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log testlog.Buffer
		g := NewGuard(log.Logger())
		for range 2 {
			for range 100 {
				g.Run("a test", func() { panic("planted") })
			}
			g.Run("a test", func() { _ = strings.Repeat("another bug", -len(t.Name())) })
			<-time.After(logInterval)
		}
		if count, logged := g.History().Count, log.Count("panic=planted"); count != 202 || logged != 2 || log.Count("negative Repeat count") != 2 {
			t.Errorf("%d panics were counted, and the log is:\n%s", count, log.String())
		}
	})
}

// changeSharedState is shared, like every function of a package that is not listed.
func changeSharedState() { panic("planted") }

func TestAPanicThatMustNotBeRecoveredEndsTheProcess(t *testing.T) {
	cases := map[string]struct {
		panics func()
		want   string
	}{
		"without a guard": {
			func() { (*Guard)(nil).Run("a test", func() { panic("planted") }) },
			"panic: planted",
		},
		"in shared code": {
			func() { NewGuard(new(testlog.Buffer).Logger()).Run("a test", func() { changeSharedState() }) },
			"not recovered, because " + module + "internal/panics.changeSharedState works for several connections",
		},
	}
	const variable = "MQEDGE_TEST_PANIC"
	if c, isChild := cases[os.Getenv(variable)]; isChild {
		defer func() { recover() }() // as net/http would
		c.panics()
		return
	}
	for name, c := range cases {
		child := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
		child.Env = append(os.Environ(), variable+"="+name)
		output, err := child.CombinedOutput()
		exit, failed := errors.AsType[*exec.ExitError](err)
		if !failed || exit.ExitCode() != 2 {
			t.Errorf("%s: the process ended with %v", name, err)
		}
		if text := string(output); !strings.Contains(text, c.want) || !strings.Contains(text, "guard_test.go") {
			t.Errorf("%s: the process printed\n%s", name, text)
		}
	}
}

package problems

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/watch"
	"github.com/mqedge/mqedge/proxy/logins"
)

func TestOnlyAPostponedChangeGetsAdviceAboutMemory(t *testing.T) {
	for _, cause := range []error{errors.New("unknown key"), fmt.Errorf("big.txt: %w", watch.ErrPostponed)} {
		facts := Facts{
			Ready:        true,
			FailedReload: &admin.FailedReload{Problems: []string{cause.Error()}},
			Certificates: []admin.Certificate{{Error: cause.Error()}},
			Reported:     []problem.Problem{problem.Caused(problem.FileUnusable, "edge deny_file", "the list cannot be used", cause)},
		}
		found := find(facts, new(trends), new(logins.Judge), time.Now())
		if len(found) != 3 {
			t.Fatalf("the problems are %v, want one each for the reload, the certificate and the list", found)
		}
		for _, p := range found {
			if want := errors.Is(cause, watch.ErrPostponed); strings.Contains(p.Remedy, "memory") != want {
				t.Errorf("the remedy for %q is %q, want advice about memory: %t", p.Message, p.Remedy, want)
			}
		}
	}
}

func TestAStoppingProcessIsNotSaidToRefuseClients(t *testing.T) {
	found := find(Facts{Stopping: true}, new(trends), new(logins.Judge), time.Now())
	const want = "the process is stopping, and reports that it is not ready" // It accepts clients during drain.delay.
	if len(found) != 1 || found[0].Message != want {
		t.Errorf("the problems are %v, want only %q", found, want)
	}
}

package testneed_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testselect"
)

func TestMain(m *testing.M) { testselect.Of(m).Run() }

func TestLongARunEndsWithWhatItCouldNotTest(t *testing.T) {
	const lastLine = `NOT TESTED: kettle: "kettle" is not installed (2 skipped)` + "\n"
	for _, test := range []struct {
		pattern, verdict string
		exitCode         int
	}{
		{"Need", "DONE 2 tests, 2 skipped", 0},
		{".", "DONE 3 tests, 2 skipped, 1 failure", 1},
	} {
		run := exec.Command("../../../.ci/gotest", "-vet=off", "-count=1", "-run", test.pattern, "./testdata/sample")
		run.Env = append(os.Environ(), "CI=", "MQEDGE_TEST_WITHOUT=")
		out, err := run.CombinedOutput()
		saysAll := strings.Contains(string(out), test.verdict) && strings.HasSuffix(string(out), lastLine)
		if !saysAll || run.ProcessState.ExitCode() != test.exitCode {
			t.Errorf("-run %s: %v, with the output\n%s\nwant the exit code %d, %q, and at the end %q",
				test.pattern, err, out, test.exitCode, test.verdict, lastLine)
		}
	}
}

package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testrace"
	"github.com/mqedge/mqedge/internal/test/testselect"
)

// parallelTests is the default of -parallel. It is far above the number of cores, because most tests wait most of the time.
const parallelTests = "8"

func TestMain(m *testing.M) {
	if addresses := os.Getenv(instanceVariable); addresses != "" {
		serveInstance(addresses)
		return
	}
	flag.Set("test.parallel", parallelTests) // A value on the command line replaces it.
	flag.Parse()
	tests := testselect.Of(m, testselect.WholePackage)
	if testing.Short() { // No test is selected, so the program need not be built.
		os.Exit(tests.Run())
	}
	if runtime.GOOS != "linux" {
		flag.Set("test.run", "^TestEndToEndTestsNeedLinux$")
		os.Exit(tests.Run())
	}
	// This process has the clients and servers of all tests. With a thread for each core, it would starve beside the programs that it starts.
	runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), 8))
	if loops := testneed.Loops(0); loops > 0 {
		os.Setenv("GOMAXPROCS", fmt.Sprint(loops)) // The programs inherit it.
	}
	dir, err := os.MkdirTemp(os.Getenv("GOTMPDIR"), "mqedge-e2e-") // beside the directories of tests, which link to its programs
	if err == nil {
		mqedge = filepath.Join(dir, "mqedge")
		os.Setenv("XDG_STATE_HOME", filepath.Join(dir, "state")) // An edge whose directory is read-only must not write to the user's home.
		err = build()
	}
	if err == nil {
		orphans, err = startOrphanGuard(filepath.Join(dir, "groups"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.RemoveAll(dir)
		os.Exit(1)
	}
	goleak.VerifyTestMain(tests, goleak.Cleanup(func(code int) {
		orphans.stop()
		os.RemoveAll(dir)
		os.Exit(code)
	}))
}

func build() error {
	if testrace.Enabled {
		return program.Build(mqedge, "../cmd/mqedge", "-race")
	}
	return program.Mqedge(mqedge)
}

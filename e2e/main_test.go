package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testrace"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// parallelTests is the default of -parallel. It is far above the number of cores, because most tests wait most of the time.
const parallelTests = "8"

// mqedge is the path of the program. TestMain builds it.
var mqedge string

// patience is the timeout for events that must happen.
func patience() time.Duration {
	if testrace.Enabled {
		return 60 * time.Second
	}
	return 30 * time.Second
}

func TestMain(m *testing.M) {
	if addresses := os.Getenv(instanceVariable); addresses != "" {
		serveInstance(addresses)
		return
	}
	if runtime.GOOS != "linux" {
		flag.Parse()
		flag.Set("test.run", "^TestEndToEndTestsNeedLinux$")
		os.Exit(m.Run())
	}
	flag.Set("test.parallel", parallelTests) // A value on the command line is parsed later, and replaces it.
	// This process has the clients and servers of all tests. With a thread for each core, it would starve beside the programs that it starts.
	runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), 8))
	if loops := testneed.Loops(0); loops > 0 {
		os.Setenv("GOMAXPROCS", fmt.Sprint(loops)) // The programs inherit it.
	}
	dir, err := os.MkdirTemp(os.Getenv("GOTMPDIR"), "mqedge-e2e-") // beside the directories of tests, which link to its programs
	if err == nil {
		mqedge = filepath.Join(dir, "mqedge")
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
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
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

// eventually waits until check returns no complaint.
func eventually(t testing.TB, check func() (complaint string)) {
	t.Helper()
	within(t, testwait.Patience, check)
}

// within is [testwait.Within] with pauses that grow with the wait. Here an attempt costs a request or a new process, and dozens of tests
// wait at the same time. At a fixed short interval they would take most of the CPU time.
func within(t testing.TB, limit time.Duration, check func() (complaint string)) time.Duration {
	t.Helper()
	const maxPause = 500 * time.Millisecond
	began := time.Now()
	return testwait.Within(t, limit, func() string {
		complaint := check()
		if complaint != "" {
			time.Sleep(min(time.Since(began)/4, maxPause))
		}
		return complaint
	})
}

// soakSize returns full for `make test-long`, and otherwise sample.
func soakSize(sample, full int) int {
	if testneed.Long() {
		return full
	}
	return sample
}

// isSampled reports whether case i of a table runs: each one in `make test-long`, and otherwise one in every n. Its test needs Soak or
// Simulat in its name.
func isSampled(i, n int) bool { return testneed.Long() || i%n == n/2 }

// awaitValue waits for the next value of a channel, or until it is closed.
func awaitValue[T any](t testing.TB, what string, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(patience()):
		t.Fatalf("after %v still waiting for %s", patience(), what)
	}
	return v
}

// finishes reports whether wait returns in time, and fails the test if it does not. Cleanups use it for whatever may not end after a
// failure, because a test prints its errors only after its cleanups.
func finishes(t testing.TB, what string, wait func()) bool {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait()
	}()
	select {
	case <-done:
		return true
	case <-time.After(patience()):
		t.Errorf("%s did not end in %v", what, patience())
		return false
	}
}

func mustWrite(t testing.TB, file string, text []byte) {
	t.Helper()
	must.Succeed(t, os.WriteFile(file, text, 0o644))
}

// writeProgram replaces an executable file atomically, as package managers do.
//
// No other test may fork while the file is open for writing. The child would keep it open until it executes its own program, and
// meanwhile this one could not be started: "text file busy" (https://go.dev/issue/22315).
func writeProgram(t testing.TB, file string, content []byte) {
	t.Helper()
	syscall.ForkLock.RLock()
	err := os.WriteFile(file+".new", content, 0o755)
	syscall.ForkLock.RUnlock()
	must.Succeed(t, err)
	must.Succeed(t, os.Rename(file+".new", file))
}

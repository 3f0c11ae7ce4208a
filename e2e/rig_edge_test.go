package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// mqedge is the path of the program. TestMain builds it.
var mqedge string

// edge is a running mqedge with its own configuration.
type edge struct {
	t      testing.TB
	dir    string // has the configuration; also the working directory
	temp   string // the process's $TMPDIR
	cmd    *exec.Cmd
	stdout *testlog.Buffer
	stderr *testlog.Buffer
	ended  chan struct{} // closed when the process has ended
	admin  string        // host:port, known once ready
	client *http.Client  // for the admin address; nil for the default
}

// defaults are sections that configure adds if a configuration lacks them.
var defaults = []struct{ key, section string }{
	{"admin:", "admin: {bind: 127.0.0.1:0}\n"},
	{"drain:", "drain: {over: 0s}\n"},
}

// reservedAdmin returns an admin section for a test that sends a request after that address has closed, as `mqedge stop` does.
func reservedAdmin(t testing.TB) string {
	return fmt.Sprintf("admin: {bind: %q}\n", testport.Reserve(t))
}

// start runs mqedge with this configuration until the end of the test. It waits until mqedge is ready.
func start(t testing.TB, config string) *edge {
	t.Helper()
	e := newEdge(t, config)
	e.launch()
	e.awaitReady()
	return e
}

// balanced starts an edge with a listener for this upstream.
func balanced(t testing.TB, upstream string) *edge {
	t.Helper()
	return start(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: %s
`, upstream))
}

// failedStart runs mqedge with a configuration it cannot start with.
func failedStart(t testing.TB, config string, prepare ...func(*edge)) (stderr string, code int) {
	t.Helper()
	e := newEdge(t, config)
	for _, p := range prepare {
		p(e)
	}
	e.launch()
	code = e.exit()
	if out := e.stdout.String(); out != "" {
		t.Errorf("on standard output: %s", out)
	}
	return e.stderr.String(), code
}

// newEdge prepares a process without starting it. A test can change e.cmd, then call launch and awaitReady.
func newEdge(t testing.TB, config string) *edge {
	t.Helper()
	e := &edge{t: t, dir: t.TempDir(), temp: t.TempDir(), ended: make(chan struct{}), stdout: new(testlog.Buffer), stderr: new(testlog.Buffer)}
	e.configure(config)
	e.cmd = exec.Command(mqedge, "run", "-c", e.path("mqedge.yaml"))
	e.cmd.Dir = e.dir
	e.cmd.Env = append(os.Environ(), "TMPDIR="+e.temp, "GORACE=atexit_sleep_ms=0") // otherwise the race detector delays the exit by a second
	e.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	e.cmd.Stdout, e.cmd.Stderr = e.stdout, e.stderr
	return e
}

// in returns the same process for a subtest.
func (e *edge) in(t testing.TB) *edge {
	same := *e
	same.t = t
	return &same
}

// withProgram replaces the program before launch.
func (e *edge) withProgram(program string) *edge {
	e.cmd.Path, e.cmd.Args[0] = program, program
	return e
}

// path returns the path of a file beside the configuration.
func (e *edge) path(name string) string { return filepath.Join(e.dir, name) }

// configure replaces the configuration file atomically. It does not reload it.
func (e *edge) configure(config string) {
	e.t.Helper()
	for _, d := range defaults {
		if !strings.Contains("\n"+config, "\n"+d.key) {
			config = d.section + config
		}
	}
	mustWrite(e.t, e.path("new.yaml"), []byte(config))
	must.Succeed(e.t, os.Rename(e.path("new.yaml"), e.path("mqedge.yaml")))
}

// limitOpenFiles sets the limit for a process that has not started.
func (e *edge) limitOpenFiles(n int) {
	shell := exec.Command("sh", append([]string{"-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, n)}, e.cmd.Args...)...)
	e.cmd.Path, e.cmd.Args = shell.Path, shell.Args
}

func (e *edge) launch() {
	e.t.Helper()
	testneed.Started(e.t)
	program.DependOnSource()
	if slices.ContainsFunc(e.cmd.Env, func(v string) bool { return strings.HasPrefix(v, "GOMEMLIMIT=") }) {
		e.cmd.Env = append(e.cmd.Env, "GOGC=") // A test of memory needs mqedge's own pacing, which the GOGC of `make test` switches off.
	}
	e.cmd.WaitDelay = patience() // a process that it leaves behind may keep its output open
	must.Succeed(e.t, e.cmd.Start())
	go func() {
		defer close(e.ended)
		e.cmd.Wait() // exit reads the result
	}()
	orphans.watch(e.t, e.cmd.Process)
	e.t.Cleanup(e.end)
}

// launchWithoutEndpoints starts an edge that is not ready yet because it has no endpoints.
func (e *edge) launchWithoutEndpoints() {
	e.t.Helper()
	e.launch()
	eventually(e.t, func() string {
		if found := adminURL.FindStringSubmatch(e.stderr.String()); found != nil {
			e.admin = found[1]
			return ""
		}
		return "no admin address in the log"
	})
}

var adminURL = regexp.MustCompile(`http://([^/"\s]+)/`)

// onlyDeadEndpoints reports whether an edge is only unready because none of its endpoints has worked, which many tests intend.
func onlyDeadEndpoints(reason string) bool {
	return strings.Contains(reason, "has worked yet") && !strings.Contains(reason, "no endpoints yet")
}

// awaitReady waits until the process serves and has its endpoints. It does not ask /readyz, because that makes mqedge connect to an
// endpoint, and tests count those connections.
func (e *edge) awaitReady() {
	e.t.Helper()
	eventually(e.t, func() string {
		if e.hasEnded() && !upgradedTo.MatchString(e.stderr.String()) {
			e.t.Fatalf("mqedge ended with exit code %d:\n%s", e.cmd.ProcessState.ExitCode(), e.stderr.String())
		}
		found := adminURL.FindStringSubmatch(e.stderr.String())
		if found == nil {
			return "no admin address in the log"
		}
		e.admin = strings.Replace(found[1], "[::]", "[::1]", 1)
		status, body, err := e.request("GET", "/api/v1/status", "")
		var got struct {
			Ready     bool
			Reason    string
			Upstreams []upstreamState
		}
		if json.Unmarshal([]byte(body), &got) != nil || !got.Ready && !onlyDeadEndpoints(got.Reason) {
			return fmt.Sprintf("the status: %d %q %v", status, got.Reason, err)
		}
		for _, up := range got.Upstreams {
			if up.Protocol == "grpc" && len(up.Endpoints) == 0 { // with exhook it is ready before that
				return "upstream " + up.Name + " has no endpoints yet"
			}
		}
		return ""
	})
}

// awaitReadyz waits until /readyz answers 200, which takes an endpoint that works.
func (e *edge) awaitReadyz() {
	e.t.Helper()
	eventually(e.t, func() string {
		if status, body, err := e.request("GET", "/readyz", ""); status != 200 {
			return fmt.Sprintf("/readyz: %d %s %v", status, body, err)
		}
		return ""
	})
}

func (e *edge) signal(s syscall.Signal) {
	e.t.Helper()
	must.Succeed(e.t, e.cmd.Process.Signal(s))
}

// hup sends SIGHUP and reports whether the reload succeeded.
func (e *edge) hup() bool {
	e.t.Helper()
	const ok, failed = `mqedge_reloads_total{result="ok"}`, `mqedge_reloads_total{result="failed"}`
	before := e.metrics()
	e.signal(syscall.SIGHUP)
	var after map[string]float64
	eventually(e.t, func() string {
		after = e.metrics()
		if after[ok]+after[failed] == before[ok]+before[failed] {
			return "the reload has not ended"
		}
		return ""
	})
	return after[ok] > before[ok]
}

// reload replaces the configuration. It must be valid.
func (e *edge) reload(config string) {
	e.t.Helper()
	e.configure(config)
	if !e.hup() {
		e.t.Fatalf("the reload failed:\n%s", e.stderr.String())
	}
}

// restart stops an edge and starts a program with its configuration and its state files.
func (e *edge) restart(program string) *edge {
	e.t.Helper()
	e.signal(syscall.SIGTERM)
	next := e.successor(program)
	next.launch()
	next.awaitReady()
	return next
}

// successor waits for the end of an edge, and prepares a process with its configuration and its state files.
func (e *edge) successor(program string) *edge {
	e.t.Helper()
	e.exit()
	next := newEdge(e.t, "").withProgram(program)
	next.dir, next.cmd.Dir, next.cmd.Args = e.dir, e.dir, []string{program, "run", "-c", e.path("mqedge.yaml")}
	return next
}

func (e *edge) hasEnded() bool { return isClosed(e.ended) }

// exit waits for the end of the process and returns its exit code.
func (e *edge) exit() int {
	e.t.Helper()
	select {
	case <-e.ended:
	case <-time.After(patience()):
		e.t.Fatalf("mqedge is still running after %v", patience())
	}
	return e.cmd.ProcessState.ExitCode()
}

func expectExit(e *edge, want int) {
	e.t.Helper()
	if code := e.exit(); code != want {
		e.t.Fatalf("exit code %d, want %d", code, want)
	}
}

// end stops mqedge at the end of each test and checks that it leaves nothing behind.
func (e *edge) end() {
	if !e.hasEnded() {
		e.cmd.Process.Signal(syscall.SIGTERM) // it may have ended already
		select {
		case <-e.ended:
			if code := e.cmd.ProcessState.ExitCode(); code != 0 {
				e.t.Errorf("exit code %d after SIGTERM", code)
			}
		case <-time.After(patience()):
			e.t.Errorf("SIGTERM did not end mqedge in %v", patience())
			syscall.Kill(-e.cmd.Process.Pid, syscall.SIGKILL)
			<-e.ended
		}
	}
	if err := syscall.Kill(-e.cmd.Process.Pid, 0); !errors.Is(err, syscall.ESRCH) {
		e.t.Errorf("mqedge left a process behind (%v)", err)
		syscall.Kill(-e.cmd.Process.Pid, syscall.SIGKILL) // later cleanups may wait for its output or its connections
	}
	if left, err := os.ReadDir(e.temp); err != nil || len(left) > 0 {
		e.t.Errorf("mqedge left %v in $TMPDIR (%v)", left, err)
	}
	log := e.stderr.String()
	for _, bad := range []string{"DATA RACE", "panic:", "recovered from a panic", "fatal error:", "goroutine 1 ["} {
		if strings.Contains(log, bad) {
			e.t.Errorf("%q on standard error", bad)
		}
	}
	if e.t.Failed() {
		e.t.Logf("standard error of mqedge:\n%s", log)
	}
}

// awaitLog waits for a line on standard error that contains all words.
func (e *edge) awaitLog(words ...string) string {
	e.t.Helper()
	var found string
	eventually(e.t, func() string {
		for line := range strings.Lines(e.stderr.String()) {
			if containsAll(line, words) {
				found = line
				return ""
			}
		}
		return fmt.Sprintf("no line in the log with %q", words)
	})
	return found
}

func containsAll(text string, words []string) bool {
	for _, word := range words {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}

// cpuTime returns the CPU time that the process has used.
func cpuTime(t testing.TB, e *edge) time.Duration {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", e.cmd.Process.Pid))
	must.Succeed(t, err)
	_, after, _ := strings.Cut(string(text), ") ") // proc(5): utime and stime are fields 14 and 15
	fields := strings.Fields(after)
	var ticks time.Duration
	for _, field := range fields[11:13] {
		n, err := strconv.Atoi(field)
		must.Succeed(t, err)
		ticks += time.Duration(n)
	}
	return ticks * time.Second / 100
}

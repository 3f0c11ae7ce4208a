package proxy

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// inChild runs the test by itself in a process whose limits and resolver it may change, and reports whether this is that process.
// The test must not be parallel, because a starting process keeps the sockets open that other tests close.
func inChild(t *testing.T) bool {
	t.Helper()
	const mark = "MQEDGE_TEST_CHILD"
	if os.Getenv(mark) != "" {
		return true
	}
	self, err := os.Executable()
	must.Succeed(t, err)
	cmd := exec.Command(self, "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=60s")
	cmd.Env = append(os.Environ(), mark+"=1", "GORACE=atexit_sleep_ms=0")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

// takeFiles opens files until only free more can be opened. What it returns
// lifts the limit, for everybody at the same moment.
func takeFiles(t *testing.T, free int) (release func()) {
	t.Helper()
	const few, enough = 256, 1024
	limit := func(n uint64) {
		must.Succeed(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: n, Max: enough}))
	}
	limit(few)
	var taken []int
	for {
		fd, err := syscall.Open(os.DevNull, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if err == syscall.EMFILE {
			break
		}
		must.Succeed(t, err)
		taken = append(taken, fd)
	}
	for _, fd := range taken[:free] {
		syscall.Close(fd)
	}
	return func() { limit(enough) } // the process ends with the test
}

func TestOutOfFilesTheAcceptLoopWaitsWithoutSpinningAndRecovers(t *testing.T) {
	testneed.Linux(t, "connections that stay queued when accept fails")
	if !inChild(t) {
		return
	}
	e := newEndpoint(t, echo)
	r := prepareRig(t, "127.0.0.1:0", settings(TCP), e.addr)
	clients := []stream{r.dial(t), r.dial(t), r.dial(t), r.dial(t), r.dial(t)} // the kernel queues them
	release := takeFiles(t, 0)
	began := time.Now()
	r.serve()
	// The pauses begin at 5 ms and double up to 250 ms. Without that limit, 20 attempts would take most of an hour.
	testwait.Until(t, "20 attempts", func() bool { return r.Stats().AcceptErrors >= 20 })
	if took := time.Since(began); took < 3*time.Second {
		t.Errorf("it tried 20 times in %v", took)
	}
	release()
	for _, c := range clients {
		send(t, c, []byte("hello"))
		receiveText(t, c, "hello")
	}
	if s := r.Stats(); s.Accepted != 5 || len(s.Refused) != 0 {
		t.Errorf("%+v", s)
	}
}

func TestWithoutFilesForTheEndpointTheReasonIsLocal(t *testing.T) {
	if !inChild(t) {
		return
	}
	a, b := newEndpoint(t, echo), newEndpoint(t, echo)
	r := prepareRig(t, "127.0.0.1:0", settings(TCP), a.addr, b.addr)
	client := r.dial(t)
	release := takeFiles(t, 1) // enough for the client, not for an endpoint
	r.serve()
	receiveEnd(t, client)
	release()
	r.wantRefused(t, "local_limit", 500)
	if l := r.lines(t, 1)[0]; strings.Contains(l.UpstreamAddr, ",") {
		t.Errorf("access log: %q; another endpoint could do no better", l.UpstreamAddr)
	}
	for _, s := range r.pool.Status().Endpoints {
		if s.FailuresTotal != 0 {
			t.Errorf("%s is blamed: %+v", s.Address, s)
		}
	}
}

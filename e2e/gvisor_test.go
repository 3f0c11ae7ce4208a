package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testrace"
)

func TestAQuietEdgeWakesForEveryPacket(t *testing.T) {
	t.Parallel()
	// gVisor cannot listen on a port that package testport has reserved.
	node := serveFake(t, must.Value(net.Listen("tcp", "127.0.0.1:0"))(t), acknowledge)
	e := start(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node.address())))
	expectPingsWithoutTimers(t, mustConnect(t, e.addr("mqtt"), nil, "quiet"))
}

// gVisor has its own implementation of epoll, which passes fewer events from one instance to another than Linux does.
func TestLongAQuietEdgeWakesForEveryPacketInGVisor(t *testing.T) {
	t.Parallel()
	if testrace.Enabled {
		testneed.Skip(t, "the sandbox would have to build the program for the race detector again")
	}
	runsc, state := testneed.Program(t, "runsc"), t.TempDir()
	inSandbox := func(command ...string) (string, error) {
		cmd := exec.Command(runsc, append([]string{"--root", state, "--network=none", "--ignore-cgroups", "do"}, command...)...)
		cmd.Env = append(os.Environ(), "MQEDGE_TEST_PROGRAM="+mqedge)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	testneed.Feature(t, "gvisor", func() error {
		if out, err := inSandbox("true"); err != nil {
			return fmt.Errorf("runsc cannot start a sandbox, for which it needs root: %w: %s", err, out)
		}
		return nil
	})

	const test = "TestAQuietEdgeWakesForEveryPacket"
	out, err := inSandbox(must.Value(os.Executable())(t), "-test.v", "-test.timeout=5m", "-test.run=^"+test+"$")
	if err != nil || !strings.Contains(out, "--- PASS: "+test) {
		t.Errorf("%s did not pass in gVisor: %v\n%s", test, err, out)
	}
}

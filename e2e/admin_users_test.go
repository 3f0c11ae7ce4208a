package e2e

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// runAsNobody runs a command for the edge as the user nobody, and returns all its output.
func (e *edge) runAsNobody(line string) (output string, succeeded bool) {
	const nobody = 65534
	// The program is passed as a descriptor, because the user may be unable to enter its directory.
	program := must.Value(os.Open(mqedge))(e.t)
	defer program.Close()
	cmd := exec.CommandContext(e.t.Context(), "/proc/self/fd/3", append(strings.Fields(line), "--admin", e.admin)...)
	cmd.Dir, cmd.ExtraFiles = "/", []*os.File{program}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	out, err := cmd.CombinedOutput()
	return string(out), err == nil
}

func TestAnotherUserSeesOnlyTheStatus(t *testing.T) {
	testneed.Feature(t, "root", func() error {
		if os.Geteuid() != 0 {
			return errors.New("only root can run a command as another user")
		}
		return nil
	})
	t.Parallel()
	e := start(t, "admin: {bind: 127.0.0.1:0}\nupstreams: {emqx: {send_proxy: v2, endpoints: "+endpoints(startBroker(t).Addr())+"}}\n"+
		"listeners: {mqtt: {bind: 127.0.0.1:0, upstream: emqx, routes: [{client_id: [meter-1], upstream: emqx}]}}\n")
	device := mustConnect(t, e.addr("mqtt"), nil, "meter-1")
	e.call("POST", "/api/v1/blocked?client_id=meter-2&for=1h")

	for _, line := range []string{"status", "status --json", "top --interval 0.1", "route mqtt", "members", "health"} {
		if out, succeeded := e.runAsNobody(line); !succeeded || strings.Contains(out, "meter-") {
			t.Errorf("%s: succeeded = %v, want success without a client id:\n%s", line, succeeded, out)
		}
	}
	for _, line := range []string{
		"connections", "refused", "reconnects", "events", "kick --list", "kick meter-1", "reload", "upgrade", "stop",
	} {
		if out, succeeded := e.runAsNobody(line); succeeded || !strings.Contains(out, "use sudo") {
			t.Errorf("%s: succeeded = %v, want a refusal that names sudo:\n%s", line, succeeded, out)
		}
	}
	must.Succeed(t, device.ping())
	if out, errs, _ := run(t, "connections", "--admin", e.admin); !strings.Contains(out, "meter-1") {
		t.Errorf("root does not see the client: %s%s", out, errs)
	}
}

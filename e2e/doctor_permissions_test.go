package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

const configWithSecrets = `
admin: {bind: "127.0.0.1:0"}
access_log: {path: access.log}
gossip: {bind: "127.0.0.1:0", key_file: gossip.keys}
listeners:
  mqtts:
    bind: 127.0.0.1:0
    upstream: emqx
    tls: {certificates: [{cert_file: cert.pem, key_file: key.pem}], ticket_keys_file: tickets}
upstreams:
  emqx:
    gossip: emqx
    health: {delivery: {username: mqedge, password: "${file:password}"}}
`

// needFullRoot skips the test unless it can start a process as another user, and look into it. Root in a container often cannot.
func needFullRoot(t *testing.T) {
	testneed.Feature(t, "root", func() error {
		const capSysPtrace = 1 << 19
		status, _ := os.ReadFile("/proc/self/status")
		_, effective, _ := strings.Cut(string(status), "CapEff:")
		var capabilities uint64
		fmt.Sscanf(effective, "%x", &capabilities)
		if os.Geteuid() != 0 || capabilities&capSysPtrace == 0 {
			return errors.New("this is not root with CAP_SYS_PTRACE")
		}
		return nil
	})
}

func TestDoctorAsRootFindsWhatTheRunningEdgeCannotOpen(t *testing.T) {
	t.Parallel()
	needFullRoot(t)
	const user, keyGroup = 40001, 40002
	e, d := newEdge(t, configWithSecrets), newInitDirectory(t, "--gossip", deadAddress(t), fmt.Sprint(freePort(t)))
	must.Succeed(t, os.Chmod(filepath.Dir(e.dir), 0o755))
	must.Succeed(t, os.Chown(e.dir, user, user))
	must.Succeed(t, os.Mkdir(e.path("archive"), 0o750))
	must.Succeed(t, os.Symlink("archive/key.pem", e.path("key.pem")))
	mustWrite(t, e.path("password"), []byte("secret"))
	for _, name := range []string{"cert.pem", "archive/key.pem", "gossip.keys"} {
		mustWrite(t, e.path(name), d.read(filepath.Base(name)))
	}
	share := func(name string, group int) {
		must.Succeed(t, os.Chown(e.path(name), 0, group))
		must.Succeed(t, os.Chmod(e.path(name), 0o770))
	}
	files := []string{"mqedge.yaml", "cert.pem", "archive", "archive/key.pem", "gossip.keys", "password"}
	for _, name := range files {
		share(name, keyGroup)
	}
	doctor := func() string {
		out, errs, _ := run(t, "doctor", "--offline", "--json", e.path("mqedge.yaml"))
		return out + errs
	}
	if out := doctor(); strings.Contains(out, "cannot open") {
		t.Errorf("while nothing runs the file:\n%s", out)
	}

	e.cmd.Path = e.path("mqedge") // The user may be unable to reach the original.
	writeProgram(t, e.cmd.Path, must.Value(os.ReadFile(mqedge))(t))
	e.cmd.SysProcAttr.Credential = &syscall.Credential{Uid: user, Gid: user, Groups: []uint32{keyGroup}}
	e.launchWithoutEndpoints()
	for _, name := range append(files, "tickets", "access.log") {
		share(name, 0)
		if out := doctor(); strings.Count(out, "cannot open") != 1 || !strings.Contains(out, e.path(name)+" belongs to root") {
			t.Errorf("want one finding, about %s:\n%s", name, out)
		}
		share(name, keyGroup)
	}
}

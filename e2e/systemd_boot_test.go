package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	paho5 "github.com/eclipse/paho.golang/paho"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// booted is a container in which systemd runs the service with the units of deploy/systemd. Its programs are those of this host.
type booted struct {
	container
	units, config, programs string // folders of the host that the container sees
	addr                    string // of the socket unit
}

const bootedConfig = `
drain: {over: 1s, deadline: 20s, send_disconnect: true}
listeners:
  mqtts: {bind: "0.0.0.0:8884", upstream: emqx}
upstreams:
  emqx: {endpoints: [{address: "127.0.0.1:1884"}]}
`

const brokerUnit = `
[Service]
Environment=EMQX_LISTENERS__TCP__DEFAULT__BIND=127.0.0.1:1884
ExecStart=/broker
`

// emqxUnit stands for EMQX's own unit. It notes the state in which it has found mqedge.
const emqxUnit = `
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'systemctl is-active mqedge > /run/found || true'
`

// bootScript gives systemd a control group that it can write to: that of the container.
const bootScript = `#!/bin/sh
mount -t cgroup2 cgroup2 /sys/fs/cgroup && exec /usr/lib/systemd/systemd --unit=basic.target --log-target=journal
`

func boot(t *testing.T) *booted {
	t.Helper()
	testneed.Feature(t, "systemd", func() error {
		_, err := os.Stat("/usr/lib/systemd/systemd")
		return err
	})
	h := needDocker(t)
	dir := t.TempDir()
	b := &booted{units: filepath.Join(dir, "units"), config: filepath.Join(dir, "config"), programs: filepath.Join(dir, "local", "bin")}
	for _, folder := range []string{b.units, b.config, b.programs} {
		must.Succeed(t, os.MkdirAll(folder, 0o755))
	}
	for _, name := range []string{"mqedge.service", "mqedge.socket"} {
		text, err := os.ReadFile(unitFolder + name)
		must.Succeed(t, err)
		mustWrite(t, filepath.Join(b.units, name), text)
	}
	mustWrite(t, filepath.Join(b.units, "broker.service"), []byte(brokerUnit))
	mustWrite(t, filepath.Join(b.units, "emqx.service"), []byte(emqxUnit))
	mustWrite(t, filepath.Join(b.config, "mqedge.yaml"), []byte(bootedConfig))
	mustWrite(t, filepath.Join(dir, "machine-id"), []byte(strings.Repeat("1", 32)+"\n")) // without one, systemd asks questions
	writeProgram(t, filepath.Join(dir, "boot"), []byte(bootScript))
	program, err := os.ReadFile(mqedge)
	must.Succeed(t, err)
	writeProgram(t, filepath.Join(b.programs, "mqedge"), program)
	options := []string{"--cgroupns", "private", "--cap-add", "SYS_ADMIN", "--security-opt", "apparmor=unconfined", "-e", "container=docker",
		"--tmpfs", "/run", "--tmpfs", "/tmp", "--tmpfs", "/var", "--entrypoint", "/boot"}
	for from, to := range map[string]string{
		"/usr": "/usr", "/usr/bin": "/bin", "/usr/sbin": "/sbin", "/usr/lib": "/lib", "/usr/lib64": "/lib64",
		filepath.Join(dir, "boot"): "/boot", filepath.Join(dir, "machine-id"): "/etc/machine-id",
		filepath.Join(dir, "local"): "/usr/local", b.units: "/etc/systemd/system", b.config: "/etc/mqedge",
	} {
		options = append(options, "-v", from+":"+to+":ro")
	}
	b.container = h.run(t, options...)
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := b.exec("journalctl", "--no-pager", "-u", "mqedge")
			t.Logf("the log of the service:\n%s", out)
		}
	})
	eventually(t, func() string {
		state, _ := b.exec("systemctl", "is-system-running")
		if state != "running" && state != "degraded" { // for example without hugepages
			return "the system is " + state
		}
		return ""
	})
	b.systemctl("start", "broker", "mqedge.socket", "mqedge")
	b.addr = b.inspect("{{.NetworkSettings.IPAddress}}") + ":8884"
	return b
}

// exec runs a command in the container.
func (b *booted) exec(command ...string) (out string, ok bool) {
	text, err := dockerCommand(context.Background(), append([]string{"exec", b.name}, command...)...).CombinedOutput()
	return strings.TrimSpace(string(text)), err == nil
}

func (b *booted) systemctl(args ...string) {
	b.t.Helper()
	if out, ok := b.exec(append([]string{"systemctl"}, args...)...); !ok {
		b.t.Errorf("systemctl %q: %s", args, out)
	}
}

// property returns what systemd knows of the service.
func (b *booted) property(name string) string {
	out, _ := b.exec("systemctl", "show", "--value", "-p", name, "mqedge")
	return out
}

// served checks that the service is active and returns the main process.
func (b *booted) served() (pid string) {
	b.t.Helper()
	if state := b.property("ActiveState"); state != "active" {
		b.t.Errorf("the service is %s", state)
	}
	d, err := connect(b.addr, nil, "client")
	if err != nil {
		b.t.Error(err)
		return b.property("MainPID")
	}
	d.leave()
	return b.property("MainPID")
}

// awaitLog waits for a line of the service in the journal.
func (b *booted) awaitLog(words ...string) {
	b.t.Helper()
	eventually(b.t, func() string {
		out, _ := b.exec("journalctl", "--no-pager", "-u", "mqedge")
		for line := range strings.Lines(out) {
			if containsAll(line, words) {
				return ""
			}
		}
		return fmt.Sprintf("the journal lacks %q", words)
	})
}

// awaitRestart waits until systemd has started the service again this many times.
func (b *booted) awaitRestart(count int) {
	b.t.Helper()
	eventually(b.t, func() string {
		if n, state := b.property("NRestarts"), b.property("ActiveState"); n != strconv.Itoa(count) || state != "active" {
			return fmt.Sprintf("%s after %s restarts, want %d", state, n, count)
		}
		return ""
	})
}

// upgrade runs a command that upgrades, and checks that a client stays connected, and that systemd follows the new process as its own
// child and hears its watchdog messages.
func (b *booted) upgrade(command ...string) {
	b.t.Helper()
	const lastMessage = "WatchdogTimestampMonotonic"
	before, alive := b.served(), b.property(lastMessage)
	stays := mustConnect(b.t, b.addr, nil, "stays")
	if out, ok := b.exec(command...); !ok {
		b.t.Fatalf("%q: %s", command, out)
	}
	eventually(b.t, func() string {
		if b.property("MainPID") == before {
			return "the main process is still " + before
		}
		if b.property(lastMessage) == alive {
			return "no message for the watchdog after " + alive
		}
		return ""
	})
	if err := stays.ping(); err != nil {
		b.t.Errorf("%q: a client after the upgrade: %v", command, err)
	}
	stays.leave()
	pid := b.served()
	if status, _ := b.exec("cat", "/proc/"+pid+"/status"); !strings.Contains(status, "\nPPid:\t1\n") {
		b.t.Errorf("%q: the new process is not a child of systemd:\n%s", command, status)
	}
}

func TestDockerABootedSystemdSupervisesTheServiceAcrossUpgrades(t *testing.T) {
	t.Parallel()
	b := boot(t)
	program := filepath.Join(b.programs, "mqedge")
	command := []string{installed, "upgrade"}
	b.upgrade(command...)
	b.upgrade(command...)

	// A failed upgrade leaves the main process.
	main := b.served()
	must.Succeed(t, os.Rename(program, program+".good"))
	writeProgram(t, program, []byte("#!/bin/sh\nexit 7\n"))
	if out, ok := b.exec(installed+".good", "upgrade"); ok || !strings.Contains(out, "exited before it was ready") {
		t.Errorf("an upgrade to a program that ends: %s", out)
	}
	must.Succeed(t, os.Rename(program+".good", program))
	if now := b.served(); now != main {
		t.Errorf("a failed upgrade replaced the main process %s by %s", main, now)
	}

	// A reload reaches the new process.
	file := filepath.Join(b.config, "mqedge.yaml")
	mustWrite(t, file, []byte("nonsense"))
	if out, ok := b.exec("systemctl", "reload", "mqedge"); ok {
		t.Errorf("a reload with mistakes: %s", out)
	}
	mustWrite(t, file, []byte(bootedConfig))
	b.systemctl("reload", "mqedge")
	b.awaitLog("mqedge["+main+"]", "msg=reloaded")
	dropIns := filepath.Join(b.units, "mqedge.service.d")
	must.Succeed(t, os.Mkdir(dropIns, 0o755))
	mustWrite(t, filepath.Join(dropIns, "watchdog.conf"), []byte("[Service]\nWatchdogSec=10s\n")) // from the next start on
	conf, err := os.ReadFile(unitFolder + "reload-upgrades.conf")
	must.Succeed(t, err)
	mustWrite(t, filepath.Join(dropIns, "reload-upgrades.conf"), conf)
	b.systemctl("daemon-reload")

	// A crash after an upgrade is followed by a restart, and so is a process that hangs.
	b.systemctl("kill", "--kill-whom=main", "-s", "KILL", "mqedge")
	b.awaitRestart(1)
	b.upgrade("systemctl", "reload", "mqedge")
	b.systemctl("kill", "--kill-whom=main", "-s", "STOP", "mqedge")
	b.awaitRestart(2)

	// A stop after an upgrade drains.
	b.upgrade(command...)
	reasons := make(chan byte, 1)
	connect5With(t, dial(t, b.addr), "stays", func(d *paho5.Disconnect) { reasons <- d.ReasonCode })
	b.systemctl("stop", "mqedge")
	select {
	case <-reasons:
	case <-time.After(patience()):
		t.Error("the service ended without a DISCONNECT to its client")
	}
	if result := b.property("Result"); result != "success" {
		t.Errorf("the result of the service is %s", result)
	}
}

func TestDockerEMQXStartsAfterTheServiceAndEvenIfThatCannotStart(t *testing.T) {
	t.Parallel()
	b := boot(t)
	startBoth := func(situation string, wantActive bool) {
		t.Helper()
		b.systemctl("stop", "emqx", "mqedge.socket", "mqedge")
		b.exec("systemctl", "reset-failed")
		b.systemctl("start", "--no-block", "mqedge", "emqx")
		eventually(t, func() string {
			if state, _ := b.exec("systemctl", "is-active", "emqx"); state != "active" {
				return situation + ": EMQX is " + state
			}
			return ""
		})
		if found, _ := b.exec("cat", "/run/found"); (found == "active") != wantActive {
			t.Errorf("%s: EMQX has started while mqedge was %s", situation, found)
		}
	}
	startBoth("a good file", true)

	file := filepath.Join(b.config, "mqedge.yaml")
	const brokersAddress = "127.0.0.1:1884"
	mustWrite(t, file, []byte(strings.Replace(bootedConfig, `"0.0.0.0:8884"`, `["0.0.0.0:8884", "`+brokersAddress+`"]`, 1)))
	startBoth("it waits for an address", true)

	mustWrite(t, file, []byte("nonsense"))
	startBoth("a broken file", false)

	dropIns := filepath.Join(b.units, "mqedge.service.d")
	must.Succeed(t, os.Mkdir(dropIns, 0o755))
	mustWrite(t, filepath.Join(dropIns, "hangs.conf"), []byte("[Service]\nTimeoutStartSec=2s\nExecStart=\nExecStart=/bin/sleep infinity\n"))
	b.systemctl("daemon-reload")
	startBoth("it hangs", false)
}

package e2e

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// unit returns the values of a unit file, by key.
func unit(t testing.TB, name string) map[string][]string {
	t.Helper()
	text, err := os.ReadFile(unitFolder + name)
	must.Succeed(t, err)
	lines := make(map[string][]string)
	for line := range strings.Lines(string(text)) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(key, "#") {
			lines[key] = append(lines[key], value)
		}
	}
	return lines
}

func TestTheSystemdUnitsMatchTheProgram(t *testing.T) {
	t.Parallel()
	u := unit(t, "mqedge.service")
	dir := t.TempDir()
	node := startFake(t, acknowledge)
	mustWrite(t, filepath.Join(dir, "mqedge.yaml"), []byte("listeners: {mqtts: {bind: 127.0.0.1:0, upstream: emqx}}\nupstreams: {emqx: {endpoints: "+endpoints(node.address())+"}}\n"))
	command := func(line string) []string {
		words := strings.Fields(strings.ReplaceAll(line, "/etc/mqedge/", dir+"/"))
		if words[0] != installed {
			t.Fatalf("%q does not run %s", line, installed)
		}
		return words[1:]
	}
	if _, errs, code := run(t, command(u["ExecReload"][0])...); code != 0 {
		t.Errorf("%s: %d %s", u["ExecReload"][0], code, errs)
	}
	if u["ExecReload"][1] != "/bin/kill -HUP $MAINPID" {
		t.Error(u["ExecReload"][1])
	}
	args := command(u["ExecStart"][0])
	if args[0] != "run" {
		t.Fatal(args)
	}
	if out, _, code := run(t, append(args, "--help")...); code != 0 || !strings.Contains(out, "-c") { // fails for unknown flags
		t.Errorf("%s: %d %s", u["ExecStart"][0], code, out)
	}
	for key, want := range map[string]string{"Type": "notify", "NotifyAccess": "main", "KillMode": "mixed", "WatchdogSec": "3min", "TimeoutStartSec": "60s"} {
		if !slices.Equal(u[key], []string{want}) {
			t.Errorf("%s=%q, want %s", key, u[key], want)
		}
	}
	if want := "STATE_DIRECTORY=%S/" + u["StateDirectory"][0]; !slices.Contains(u["Environment"], want) {
		t.Errorf("Environment=%q lacks %s, which systemd before 240 does not set", u["Environment"], want)
	}
	stop, err := time.ParseDuration(u["TimeoutStopSec"][0])
	must.Succeed(t, err)
	printed, _, _ := run(t, "check", "--print", filepath.Join(dir, "mqedge.yaml"))
	var defaults struct {
		Drain struct{ Delay, Deadline time.Duration }
	}
	must.Succeed(t, yaml.Unmarshal([]byte(printed), &defaults))
	if d := defaults.Drain; d.Deadline == 0 || stop <= d.Delay+d.Deadline+11*time.Second {
		t.Errorf("TimeoutStopSec=%v is too short for a drain with %+v", stop, d)
	}
	s := unit(t, "mqedge.socket")
	if len(s["ListenStream"]) == 0 || len(s["FileDescriptorName"]) != 1 {
		t.Errorf("%v", s)
	}
}

func TestTheUnitOfTheAgentDiffersOnlyInItsFileAndDirectories(t *testing.T) {
	t.Parallel()
	got, want := unit(t, "mqedge-agent.service"), unit(t, "mqedge.service")
	want["Description"] = got["Description"]
	for _, key := range []string{"ExecStart", "ExecReload"} {
		want[key][0] = strings.Replace(want[key][0], "mqedge.yaml", "agent.yaml", 1)
	}
	for _, key := range []string{"StateDirectory", "LogsDirectory", "Environment"} {
		want[key][0] += "-agent"
	}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("the agent's unit has\n%q, want\n%q", got, want)
	}
}

func TestSystemdAcceptsTheUnits(t *testing.T) {
	t.Parallel()
	analyze := testneed.Program(t, "systemd-analyze")
	dir := t.TempDir()
	args := []string{"verify", "--man=no"}
	for _, name := range []string{"mqedge.service", "mqedge-agent.service", "mqedge.socket"} {
		args = append(args, filepath.Join(dir, name))
		text, err := os.ReadFile(unitFolder + name)
		must.Succeed(t, err)
		mustWrite(t, filepath.Join(dir, name), []byte(strings.ReplaceAll(string(text), installed, mqedge)))
	}
	out, err := exec.Command(analyze, args...).CombinedOutput()
	if err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/doctor"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestASignalIsOnlySuggestedForAProcessWithoutAKnownAdminAddress(t *testing.T) {
	proc := t.TempDir()
	for file, bind := range map[string]string{"1/cwd/mqedge.yaml": "127.0.0.1:9001", "2/root/etc/edge.yaml": "127.0.0.1:9002", "3/cwd/off.yaml": ""} {
		file = filepath.Join(proc, file)
		text := "admin: {bind: '" + bind + "'}\nlisteners: {a: {bind: 127.0.0.1:1883, upstream: u}}\nupstreams: {u: {endpoints: [{address: 10.0.0.1:1883}]}}"
		must.Succeed(t, os.MkdirAll(filepath.Dir(file), 0o700))
		must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
	}
	var processes []doctor.Process
	for i, args := range []string{"run", "run -c /etc/edge.yaml", "run off.yaml", "run unreadable.yaml", "top"} {
		processes = append(processes, doctor.Process{PID: i + 1, Name: "mqedge", Args: strings.Fields("mqedge " + args)})
	}
	processes = append(processes, doctor.Process{PID: 9, Name: "mqedge", Args: []string{"mqedge", "run"}, Network: "that of a container"})
	const want = `If you mean one of these processes:
  add --admin 127.0.0.1:9001   # mqedge run
  add --admin 127.0.0.1:9002   # mqedge run -c /etc/edge.yaml
  kill -HUP 3   # mqedge run off.yaml
  kill -HUP 4   # mqedge run unreadable.yaml`
	if got := signalHint("HUP", processes, proc); got != want {
		t.Error(got)
	}
}

func TestNoProcessIsNamedWhenTheGivenAdminAddressDoesNotAnswer(t *testing.T) {
	root := newRoot()
	root.SetErr(io.Discard)
	root.SetArgs([]string{"stop", "--admin", testport.Reserve(t)})
	if err := root.Execute(); err == nil || !strings.HasSuffix(err.Error(), "\nIf admin.bind is off, send the process the signal TERM.") {
		t.Error(err)
	}
}

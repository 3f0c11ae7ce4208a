package main

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/doctor"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// addEdge adds a process to the host. Its file has a listener on port 1883, and it listens on these ports of 127.0.0.1.
func addEdge(t *testing.T, host *doctor.Host, proc, args, file, adminBind string, ports ...uint16) {
	t.Helper()
	pid := len(host.Processes) + 1
	host.Processes = append(host.Processes, doctor.Process{PID: pid, Name: "mqedge", Args: strings.Fields("mqedge " + args)})
	for _, port := range ports {
		host.Sockets = append(host.Sockets, doctor.Socket{PID: pid, Listen: true, Local: netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)})
	}
	file = filepath.Join(proc, strconv.Itoa(pid), file)
	text := "admin: {bind: '" + adminBind + "'}\nlisteners: {a: {bind: 127.0.0.1:1883, upstream: u}}\nupstreams: {u: {endpoints: [{address: 10.0.0.1:1883}]}}"
	must.Succeed(t, os.MkdirAll(filepath.Dir(file), 0o700))
	must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
}

func TestASignalIsOnlySuggestedForAProcessWithoutAKnownAdminAddress(t *testing.T) {
	host, proc := new(doctor.Host), t.TempDir()
	addEdge(t, host, proc, "run", "cwd/mqedge.yaml", "127.0.0.1:9001", 1883, 9001)
	addEdge(t, host, proc, "run -c /etc/edge.yaml", "root/etc/edge.yaml", "127.0.0.1:9002", 9002, 1883)
	addEdge(t, host, proc, "run off.yaml", "cwd/off.yaml", "", 1883)
	addEdge(t, host, proc, "run unreadable.yaml", "cwd/other.yaml", "127.0.0.1:9004", 1883, 9004)
	addEdge(t, host, proc, "top", "cwd/mqedge.yaml", "127.0.0.1:9005")
	host.Processes = append(host.Processes, doctor.Process{PID: 9, Name: "mqedge", Args: []string{"mqedge", "run"}, Network: "that of a container"})
	const want = `If you mean one of these processes:
  add --admin 127.0.0.1:9001   # mqedge run
  add --admin 127.0.0.1:9002   # mqedge run -c /etc/edge.yaml
  kill -HUP 3   # mqedge run off.yaml
  kill -HUP 4   # mqedge run unreadable.yaml`
	if got := signalHint("HUP", "127.0.0.1:9901", host, proc); got != want {
		t.Error(got)
	}
}

func TestTheAddressThatHasJustFailedIsNotSuggested(t *testing.T) {
	const tried = "127.0.0.1:9002"
	for name, test := range map[string]struct {
		ports []uint16
		want  string
	}{
		"admin.bind has changed":                 {[]uint16{1883, 9001}, "add --admin 127.0.0.1:9001"},
		"admin.bind was off":                     {[]uint16{1883}, "kill -HUP 1"},
		"it was off, and the listener has moved": {[]uint16{1884}, "kill -HUP 1"},
		"a listener was removed too":             {[]uint16{1883, 1884, 9001}, "kill -HUP 1"},
		"the process hangs":                      {[]uint16{1883, 9002}, "kill -HUP 1"},
	} {
		host, proc := new(doctor.Host), t.TempDir()
		addEdge(t, host, proc, "run", "cwd/mqedge.yaml", tried, test.ports...)
		if got := signalHint("HUP", tried, host, proc); !strings.Contains(got, test.want) {
			t.Errorf("%s: %s", name, got)
		}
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

func TestTheSignalIsNamedWhenTheEdgeRefusesAllChanges(t *testing.T) {
	scene := &admintest.Scene{IsOwner: func(net.Conn) (bool, error) { return false, errors.ErrUnsupported }}
	addr := scene.Serve(t, admintest.Loopback, "")
	for command, want := range map[string]string{"reload": "kill -HUP PID", "upgrade": "kill -USR2 PID"} {
		root := newRoot()
		root.SetErr(io.Discard)
		root.SetArgs([]string{command, "--admin", addr})
		err := root.Execute()
		if err == nil || !strings.HasPrefix(err.Error(), "changes need a token") || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v", command, err)
		}
	}
}

func TestASuggestedIPv6AdminAddressIsQuoted(t *testing.T) {
	host, proc := new(doctor.Host), t.TempDir()
	addEdge(t, host, proc, "run", "cwd/mqedge.yaml", "[::1]:9001", 1883)
	host.Sockets = append(host.Sockets, doctor.Socket{PID: 1, Listen: true, Local: netip.MustParseAddrPort("[::1]:9001")})
	if got, want := signalHint("HUP", "127.0.0.1:9901", host, proc), "add --admin '[::1]:9001'"; !strings.Contains(got, want) {
		t.Errorf("hint = %q, want it to contain %q", got, want)
	}
}

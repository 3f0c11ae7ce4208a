package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

// operatorShell runs commands in one directory, as an operator pastes them.
type operatorShell struct {
	t    *testing.T
	dir  string
	said string // The output of the latest command.
}

// run runs a line, which must succeed.
func (s *operatorShell) run(line string) {
	s.t.Helper()
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(mqedge)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if s.said = string(out); err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// suggested returns the only line of the latest output that begins with a prefix.
func (s *operatorShell) suggested(prefix string) string {
	s.t.Helper()
	var found []string
	for line := range strings.Lines(s.said) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, prefix) {
			found = append(found, line)
		}
	}
	if len(found) != 1 {
		s.t.Fatalf("want one line that begins with %q:\n%s", prefix, s.said)
	}
	return found[0]
}

func (s *operatorShell) write(name, text string) {
	mustWrite(s.t, filepath.Join(s.dir, name), []byte(text))
}

// wantCheckWithLogin fails the test unless a file has a delivery check with a login that is not a comment.
func (s *operatorShell) wantCheckWithLogin(name string) {
	s.t.Helper()
	file := string(mustRead(s.t, filepath.Join(s.dir, name)))
	if !strings.Contains(file, " delivery: {username: mqedge") {
		s.t.Errorf("%s has no delivery check with the login:\n%s", name, file)
	}
}

func startNodesWithPasswords(t *testing.T, o broker.Options) []string {
	o.Authenticate = func(_ context.Context, connect packets.Packet, _ net.Addr) byte {
		if string(connect.Connect.Password) != "secret" {
			return packets.ErrNotAuthorized.Code
		}
		return packets.CodeSuccess.Code
	}
	return startOnHosts(t, o, 2, 3)
}

func TestTheCommandThatInitPrintsAddsTheLogin(t *testing.T) {
	t.Parallel()
	s := operatorShell{t: t, dir: t.TempDir()}
	s.run("mqedge init --bind 127.0.0.1:0 --fast-failover " + strings.Join(startNodesWithPasswords(t, broker.Options{}), " "))
	addLogin := s.suggested("mqedge init")

	s.write("mqedge.password", "a typing mistake")
	s.run(addLogin)
	s.write("mqedge.password", "secret")
	s.run(s.suggested("mqedge init"))
	s.wantCheckWithLogin("mqedge.yaml.new")
	if !strings.Contains(s.said, "${file:mqedge.password}") {
		t.Errorf("the path of the password file is no longer relative:\n%s", s.said)
	}
	if !strings.Contains(s.said, "on_down: close") {
		t.Errorf("the printed command has lost --fast-failover:\n%s", s.said)
	}
	if strings.Contains(s.said, "\n  mqedge init") {
		t.Errorf("the login works, but init still suggests another run:\n%s", s.said)
	}
}

// Without a login, init cannot test a takeover, and writes only move: live.
func TestLongTheRunWithTheLoginSaysWhatEMQX6DoesWithoutAGrace(t *testing.T) {
	t.Parallel()
	s := operatorShell{t: t, dir: t.TempDir()}
	s.run("mqedge init --bind 127.0.0.1:0 --live-moves " + strings.Join(startNodesWithPasswords(t, broker.Options{Version: broker.EMQX63}), " "))
	s.write("mqedge.password", "secret")
	s.run(s.suggested("mqedge init"))
	if !containsAll(s.said, []string{`+      grace: "off"`, "clean session reconnect in a drain", "--grace 1s"}) {
		t.Errorf("want no grace, what that means, and how to get one:\n%s", s.said)
	}
}

func TestLongTheCommandThatAnImportPrintsAddsTheLoginToItsFile(t *testing.T) {
	t.Parallel()
	s := operatorShell{t: t, dir: t.TempDir()}
	servers := strings.Join(startNodesWithPasswords(t, broker.Options{}), "; server ")
	s.write("my nginx.conf", fmt.Sprintf("stream {\nupstream emqx { server %s; }\nserver { listen %s; proxy_pass emqx; proxy_protocol on; }\n}\n",
		servers, deadAddress(t)))
	s.run("mqedge import nginx --ask -- 'my nginx.conf' > 'edge (1).yaml'")
	again := s.suggested("mqedge import")

	s.run("! (" + again + ") && test -s 'edge (1).yaml'") // Without the password file, it fails and keeps the first result.
	s.write("mqedge.password", "secret")
	s.run(again)
	s.wantCheckWithLogin("edge (1).yaml")
}

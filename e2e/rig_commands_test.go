package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
)

// run runs another command of mqedge.
func run(t testing.TB, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	return runVersion(t, mqedge, args...)
}

// runVersion is run with another build of mqedge.
func runVersion(t testing.TB, file string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	program.DependOnSource()
	var out, errs bytes.Buffer
	ctx, cancel := context.WithTimeout(context.Background(), 4*patience()) // some commands wait for a drain
	defer cancel()
	cmd := exec.CommandContext(ctx, file, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	if ctx.Err() != nil {
		t.Fatalf("mqedge %q did not end:\n%s%s", args, &out, &errs)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// command runs a command such as drain with the admin address of e.
func (e *edge) command(args ...string) (out string) {
	e.t.Helper()
	out, errs, code := run(e.t, append(args[:1:1], append([]string{"--admin", e.admin}, args[1:]...)...)...)
	if code != 0 {
		e.t.Fatalf("mqedge %v: %d %s%s", args, code, out, errs)
	}
	return out
}

// ownCommand is command with the program that the edge runs, as an operator on its host would give it.
func (e *edge) ownCommand(name string, args ...string) {
	e.t.Helper()
	if out, errs, code := runVersion(e.t, e.cmd.Path, append([]string{name, "--admin", e.admin}, args...)...); code != 0 {
		e.t.Fatalf("mqedge %s %v: %d %s%s", name, args, code, out, errs)
	}
}

// wantOutput runs a command of the current version, and checks its exit code and parts of its output.
func (e *edge) wantOutput(line string, wantCode int, parts ...string) {
	e.t.Helper()
	out, errs, code := run(e.t, append(strings.Fields(line), "--admin", e.admin)...)
	for _, part := range parts {
		if text := strings.Join(strings.Fields(out+errs), " "); code != wantCode || !strings.Contains(text, part) {
			e.t.Fatalf("mqedge %s: want the exit code %d and %q, got %d:\n%s%s", line, wantCode, part, code, out, errs)
		}
	}
}

// awaitStatus waits until `mqedge status` prints all words.
func (e *edge) awaitStatus(words ...string) (status string) {
	e.t.Helper()
	eventually(e.t, func() string {
		status, _, _ = run(e.t, "status", "--admin", e.admin)
		if !containsAll(strings.Join(strings.Fields(status), " "), words) {
			return fmt.Sprintf("the status lacks %q:\n%s", words, status)
		}
		return ""
	})
	return status
}

// fitHost writes the files of a suitable host for --root.
func fitHost(t testing.TB, changes map[string]string) (root string) {
	t.Helper()
	root = t.TempDir()
	files := map[string]string{
		"proc/self/limits":                             "Max open files            1024                 1048576              files     \n",
		"proc/sys/kernel/osrelease":                    "6.12.0-1-amd64\n",
		"proc/sys/net/core/somaxconn":                  "4096\n",
		"proc/sys/net/ipv4/ip_local_port_range":        "1\t600\n", // tests listen on other ports
		"proc/sys/net/ipv4/ip_local_reserved_ports":    "\n",
		"proc/sys/net/ipv4/tcp_syncookies":             "1\n",
		"proc/sys/net/ipv4/ip_unprivileged_port_start": "1024\n",
		"proc/sys/net/ipv4/tcp_tw_reuse":               "2\n",
		"proc/sys/net/netfilter/nf_conntrack_count":    "7\n",
		"proc/sys/net/netfilter/nf_conntrack_max":      "262144\n",
	}
	maps.Copy(files, changes)
	for name, text := range files {
		must.Succeed(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		mustWrite(t, filepath.Join(root, name), []byte(text))
	}
	return root
}

// doctorOf runs mqedge doctor with a configuration.
func doctorOf(t testing.TB, config string, args ...string) (out string, code int) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mqedge.yaml")
	mustWrite(t, file, []byte(testkey.Add(config, testkey.File(t))))
	out, errs, code := run(t, append([]string{"doctor", file}, args...)...)
	if errs != "" {
		t.Errorf("on standard error: %s", errs)
	}
	return out, code
}

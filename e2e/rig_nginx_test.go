package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// runOther starts a program that writes a file when it is ready, and returns a function that stops it.
func runOther(t testing.TB, cmd *exec.Cmd, ready string) (stop func()) {
	t.Helper()
	testneed.Started(t)
	log := new(testlog.Buffer)
	cmd.Stderr = log
	must.Succeed(t, cmd.Start())
	stopped := false
	stop = func() {
		if !stopped {
			stopped = true
			cmd.Process.Signal(syscall.SIGTERM) // HAProxy ignores SIGINT if the tests were started in the background of a shell.
			if !finishes(t, cmd.Path, func() { cmd.Wait() }) {
				cmd.Process.Kill()
			}
		}
	}
	t.Cleanup(stop)
	eventually(t, func() string {
		if _, err := os.Stat(ready); err != nil {
			return "not started: " + log.String()
		}
		return ""
	})
	return stop
}

// loadStream returns the directive that loads nginx's stream module, or "" if it is built in.
func loadStream() string {
	if path := testneed.NginxStreamModule(); path != "" {
		return "load_module " + path + ";"
	}
	return ""
}

// basic is a typical log_format of an nginx stream block.
const basic = `$proxy_protocol_addr - $remote_addr [$time_local] $protocol $status $bytes_sent $bytes_received ` +
	`$session_time "$upstream_addr" "$upstream_bytes_sent" "$upstream_bytes_received" "$upstream_connect_time"`

// basicLine matches a line in this format. The fields are groups.
var basicLine = regexp.MustCompile(`^(\S+) - (\S+) \[(\d\d/[A-Z][a-z]{2}/\d{4}:\d\d:\d\d:\d\d [+-]\d{4})\] (TCP) (\d{3}) (\d+) (\d+) ` +
	`(\d+\.\d{3}) "([0-9.:]+)" "(\d+)" "(\d+)" "(\d+\.\d{3})"\n$`)

// importAsking imports an nginx file that shows no protocol, and has these servers and further directives in its upstream.
func importAsking(t *testing.T, listen string, servers []string, directives string, flags ...string) (config, said string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "nginx.conf")
	preread := ""
	if strings.Contains(directives, "$mqtt_preread_") { // Otherwise these variables are empty.
		preread = " mqtt_preread on;"
	}
	mustWrite(t, file, fmt.Appendf(nil, "stream {%s\nupstream backend { %s server %s; }\nserver { listen %s; proxy_pass backend; proxy_protocol on; }\n}\n",
		preread, directives, strings.Join(servers, "; server "), listen))
	config, said, code := run(t, append([]string{"import", "nginx", file}, flags...)...)
	if code != 0 || strings.Contains(said, "mqedge check:") {
		t.Fatalf("exit code %d\n%s\n%s", code, said, config)
	}
	return config, said
}

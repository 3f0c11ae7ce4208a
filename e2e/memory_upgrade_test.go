package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testrace"
)

// inGroup runs mqedge in a control group with a memory limit, that of a container. It is not the first process there, so it
// can be upgraded. The configuration names files of pki.
//
// install replaces its program from within the container, so that the text of both programs counts against the limit.
func inGroup(t *testing.T, docker *dockerHost, limit string, pki *authority, config string) (e *edge, c container, install func()) {
	t.Helper()
	e = newEdge(t, config)
	options := []string{"--network=host", "--memory=" + limit, "--memory-swap=" + limit, "-v", e.dir + ":" + e.dir}
	for _, dir := range []string{pki.dir, filepath.Dir(mqedge), "/bin", "/lib", "/lib64", "/usr"} { // the last ones for the shell
		if _, err := os.Stat(dir); err == nil {
			options = append(options, "-v", dir+":"+dir+":ro")
		}
	}
	c = docker.run(t, options...)
	program := e.path("mqedge")
	install = func() {
		mustDocker(t, "exec", c.name, "/bin/cp", mqedge, program+".new")
		mustDocker(t, "exec", c.name, "/bin/mv", program+".new", program)
	}
	install()
	const parent = `"$0" "$@" & wait; exec sleep infinity` // it outlives the first process, and so its successor does
	e.cmd = dockerCommand(context.Background(), "exec", c.name, "/bin/sh", "-c", parent, program, "run", "-c", e.path("mqedge.yaml"))
	e.cmd.Stdout, e.cmd.Stderr = e.stdout, e.stderr
	must.Succeed(t, e.cmd.Start())
	go func() {
		defer close(e.ended)
		e.cmd.Wait()
	}()
	t.Cleanup(func() {
		mustDocker(t, "kill", c.name)
		finishes(t, "docker exec", func() { <-e.ended })
		if t.Failed() {
			t.Logf("standard error of mqedge:\n%s", e.stderr.String())
		}
	})
	e.awaitReady()
	return e, c, install
}

// each calls f with 0 to n-1, a few at once.
func each(n int, f func(i int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	for range 32 {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				f(i)
			}
		})
	}
	all.Wait()
}

// It is not parallel, because it needs the whole machine.
func TestDockerAnUpgradeHappensOnlyIfTwoProcessesFitIntoTheControlGroup(t *testing.T) {
	if testrace.Enabled {
		testneed.Skip(t, "the race detector needs more memory than the limit")
	}
	const clients = 3000
	docker, pki, node := needDocker(t), newAuthority(t), startFake(t, acknowledge)
	e, c, install := inGroup(t, docker, "88m", pki, fmt.Sprintf(`
access_log: {path: ""}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(node.address())))
	addr := e.addr("mqtt")
	devices := make([]*device, clients)
	each(clients, func(i int) {
		var err error
		if devices[i], err = connect(addr, pki.trusting(), fmt.Sprintf("device-%d", i)); err != nil {
			t.Errorf("client %d: %v", i, err)
			return
		}
		t.Cleanup(func() { devices[i].Close() })
	})
	if t.Failed() {
		return
	}

	install()
	_, complaint, code := run(t, "upgrade", "--admin", e.admin)
	t.Log(complaint)
	remedy := regexp.MustCompile(`not enough memory for two processes: .* of 88.0 MiB .* provide at least (\d+)`).FindStringSubmatch(complaint)
	if code == 0 || remedy == nil {
		t.Fatalf("exit code %d", code)
	}
	// What is in use depends on the kernel and on the last garbage collection. The limit that mqedge asks for must be enough.
	needed, _ := strconv.Atoi(remedy[1])
	limit := fmt.Sprintf("%dm", needed+needed/10)
	mustDocker(t, "update", "--memory="+limit, "--memory-swap="+limit, c.name)
	if _, complaint, code := run(t, "upgrade", "--admin", e.admin); code != 0 {
		t.Fatalf("exit code %d with %s: %s", code, limit, complaint)
	}
	var lost atomic.Int64
	each(clients, func(i int) {
		if devices[i].ping() != nil {
			lost.Add(1)
		}
	})
	if n := lost.Load(); n > 0 {
		t.Errorf("%d clients were disconnected", n)
	}
	e.awaitReady()
}

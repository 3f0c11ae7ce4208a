package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// reloading returns a configuration whose only listener has this name.
func reloading(auto bool, listener string, node *fake) string {
	return fmt.Sprintf(`
auto_reload: %t
admin: {bind: 127.0.0.1:0}
drain: {over: 0s}
listeners: {%s: {bind: 127.0.0.1:0, upstream: emqx}}
upstreams: {emqx: {endpoints: %s}}
`, auto, listener, endpoints(node.address()))
}

func (e *edge) awaitListener(name string) {
	e.t.Helper()
	e.awaitStatus(name + " 127.0.0.1:")
}

// mountConfigMap updates the configuration as the kubelet does: the file is a link into ..data, and ..data is replaced by another link.
func (e *edge) mountConfigMap(config string) {
	e.t.Helper()
	version, err := os.MkdirTemp(e.dir, "..version")
	must.Succeed(e.t, err)
	mustWrite(e.t, filepath.Join(version, "mqedge.yaml"), []byte(config))
	must.Succeed(e.t, os.Symlink(filepath.Base(version), e.path("..data_tmp")))
	must.Succeed(e.t, os.Rename(e.path("..data_tmp"), e.path("..data")))
}

func TestAutoReloadFollowsAConfigMapAcrossAnUpgrade(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	e := newUpgradable(t, "")
	e.mountConfigMap(reloading(true, "first", node))
	must.Succeed(t, os.Remove(e.path("mqedge.yaml")))
	must.Succeed(t, os.Symlink("..data/mqedge.yaml", e.path("mqedge.yaml")))
	e.launch()
	e.awaitReady()
	client := mustConnect(t, e.addr("first"), nil, "stays")

	e.mountConfigMap(reloading(true, "second", node))
	e.awaitListener("second")
	must.Succeed(t, client.ping())

	e.upgrade()
	e.mountConfigMap(reloading(true, "third", node))
	e.awaitListener("third")
	if log := e.stderr.String(); strings.Contains(log, "changed=false") || strings.Contains(log, "reload failed") {
		t.Error("the start or the upgrade has caused a reload")
	}
}

func TestLongAutoReloadKeepsTheConfigurationUntilTheNewOneWorks(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	good := reloading(true, "first", node)
	e := start(t, good)

	e.configure(strings.Replace(good, "upstream: emqx", "upstraem: emqx", 1))
	e.awaitStatus("WARNING reload_failed", "upstraem")
	mustConnect(t, e.addr("first"), nil, "served")
	e.configure(strings.Replace(good, "upstream: emqx", "upstraem: emqx", 1) + "# This edit leaves the mistake as it is.\n")
	e.awaitMetric(`mqedge_reloads_total{result="failed"}`, 2)
	e.configure(good)
	e.awaitLog("msg=reloaded", "trigger=auto_reload", "changed=false")
	if status := e.awaitStatus(); strings.Contains(status, "WARNING reload_failed") {
		t.Errorf("the failure is still shown after the file was restored:\n%s", status)
	}

	// A Secret may arrive later than the ConfigMap that names it.
	e.configure(strings.Replace(reloading(true, "second", node), "upstream: emqx", "upstream: emqx, deny_file: denied", 1))
	e.awaitStatus("WARNING reload_failed", "deny_file")
	mustWrite(t, e.path("denied"), []byte("192.0.2.1\n"))
	e.awaitListener("second")
}

func TestLongReloadsTurnAutoReloadOnAndOff(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	e := start(t, reloading(false, "first", node))
	e.reload(reloading(true, "first", node))
	e.configure(reloading(false, "second", node))
	e.awaitListener("second")
	e.reload(reloading(true, "second", node))
	e.configure(reloading(true, "third", node))
	e.awaitListener("third")
}

func TestAReloadSaysWhatHasChanged(t *testing.T) {
	t.Parallel()
	const change = "log.level: changed from info to debug"
	node := startFake(t, acknowledge)
	config := strings.Replace(reloading(false, "first", node), "upstream: emqx", "upstream: emqx, tls: {certificates: ["+newAuthority(t).server().yaml()+"]}", 1)
	e := start(t, config)
	for _, step := range []struct {
		config    string
		unchanged bool
	}{{config + "# Only a comment.\n", true}, {config + "log: {level: debug}\n", false}} {
		e.configure(step.config)
		out, errs, code := run(t, "reload", "--admin", e.admin)
		if code != 0 || out != "reloaded\n" || strings.Contains(errs, "is unchanged") != step.unchanged {
			t.Errorf("unchanged is %t, but mqedge reload gave %d: %s%s", step.unchanged, code, out, errs)
		}
		if strings.Contains(errs, change) == step.unchanged {
			t.Errorf("unchanged is %t, but mqedge reload printed %q", step.unchanged, errs)
		}
	}
	e.awaitLog("msg=reloaded", change)
	if out, _, _ := run(t, "events", "--json", "--admin", e.admin); !strings.Contains(out, change) {
		t.Errorf("the events lack the change: %s", out)
	}
}

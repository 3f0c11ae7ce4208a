package configs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/filecache"
	"github.com/mqedge/mqedge/internal/test/must"
)

// writtenPaths has, for each key with a path that mqedge writes to, a file with %q in the place of the path.
var writtenPaths = map[string]string{
	"access_log.path":   minimal + "access_log: {path: %q}",
	"gossip.state_file": minimal + "gossip: {bind: 127.0.0.1:7946, key_file: gossip.keys, state_file: %q}",
	"exhook.state_file": `listeners: {hooks: {bind: "127.0.0.1:9000", protocol: grpc, upstream: hooks}}
upstreams: {hooks: {endpoints: [{address: "10.0.0.1:9000"}], exhook: {state_file: %q}}}`,
	"acme.state_dir": `upstreams: {emqx: {endpoints: [{address: "10.0.0.1:1883"}]}}
listeners: {mqtts: {bind: "0.0.0.0:443", upstream: emqx, tls: {acme: {names: [a.example.com], accept_terms: true, state_dir: %q}}}}`,
	"tls.ticket_keys_file": `upstreams: {emqx: {endpoints: [{address: "10.0.0.1:1883"}]}}
listeners:
  mqtts:
    bind: 0.0.0.0:8883
    upstream: emqx
    tls: {certificates: [{cert_file: certs/cert.pem, key_file: certs/key.pem}], ticket_keys_file: %q}`,
}

// wantPathWarning loads a file in dir that has the path at the key. If want is empty, the file must have no problem.
func wantPathWarning(t *testing.T, dir, key, path, want string) {
	t.Helper()
	file := filepath.Join(dir, "mqedge.yaml")
	write(t, file, fmt.Appendf(nil, writtenPaths[key], path))
	cfg, problems := Load(file)
	switch {
	case want == "" && len(problems) > 0:
		t.Errorf("%s: %s: problems = %v, want none", key, path, problems)
	case want == "":
	case cfg == nil || len(problems) != 1 || !strings.HasSuffix(problems[0].Path, key) || !strings.Contains(problems[0].Message, want):
		t.Errorf("%s: %s: problems = %v, want only a warning with %q", key, path, problems, want)
	}
}

func TestAnUnusablePathIsAWarningAndNothingIsCreated(t *testing.T) {
	dir := t.TempDir()
	fixtures(t, dir)
	write(t, filepath.Join(dir, "file"), nil)
	must.Succeed(t, unix.Mkfifo(filepath.Join(dir, "pipe"), 0o600)) // It has no reader, so opening it would fail or block.
	must.Succeed(t, os.Symlink("missing/log", filepath.Join(dir, "broken-link")))
	must.Succeed(t, os.Symlink("new", filepath.Join(dir, "link")))
	for _, c := range []struct{ key, path, want string }{
		{"access_log.path", "missing/log", "missing: no such file or directory"},
		{"access_log.path", "broken-link", "missing: no such file or directory"},
		{"access_log.path", "file/log", "not a directory"},
		{"access_log.path", "certs", "is a directory"},
		{"gossip.state_file", "missing/state", "missing: no such file or directory"},
		{"gossip.state_file", "certs", "is not a regular file"},
		{"exhook.state_file", "missing/state", "missing: no such file or directory"},
		{"exhook.state_file", "file/state", "is not a directory"},
		{"acme.state_dir", "file", "is not a directory"},
		{"acme.state_dir", "file/acme", "not a directory"},

		{"access_log.path", "new", ""},
		{"access_log.path", "file", ""},
		{"access_log.path", "pipe", ""},
		{"access_log.path", "link", ""},
		{"access_log.path", "-", ""},
		{"access_log.path", "/dev/null", ""},
		{"access_log.path", "/dev/fd/999", ""},
		{"gossip.state_file", "new", ""},
		{"exhook.state_file", "file", ""},
		{"acme.state_dir", "new/acme", ""},
		{"tls.ticket_keys_file", "new", ""},
	} {
		wantPathWarning(t, dir, c.key, c.path, c.want)
	}
	for _, name := range []string{"new", "missing"} {
		if !isMissing(filepath.Join(dir, name)) {
			t.Errorf("the check has created %s", name)
		}
	}
}

func TestAPathWithADefaultCausesNoWarningOutsideTheService(t *testing.T) {
	t.Setenv(stateDirectoryEnv, "")
	dir := t.TempDir()
	fixtures(t, dir)
	wantPathWarning(t, dir, "gossip.state_file", "${STATE_DIRECTORY:-missing}/gossip.json", "")
}

func TestOnlyAUnitDirectoryThatTheCallerCannotUseIsLeftToSystemd(t *testing.T) {
	usable := t.TempDir()
	missing := filepath.Join(t.TempDir(), "mqedge")
	for path, want := range map[string]bool{missing: true, missing + "/log": true, missing + "2/log": false, usable + "/a/log": false} {
		if got := isLeftToSystemd(path, []string{usable, missing}); got != want {
			t.Errorf("isLeftToSystemd(%s) = %v, want %v", path, got, want)
		}
	}
}

func TestNoDirectoryIsLeftToSystemdOnAHostWithoutIt(t *testing.T) {
	marker := t.TempDir()
	if got := createdBySystemd(marker); !slices.Contains(got, "/var/log/mqedge") {
		t.Errorf("directories with systemd = %v, want /var/log/mqedge among them", got)
	}
	if got := createdBySystemd(filepath.Join(marker, "missing")); got != nil {
		t.Errorf("directories without systemd = %v, want none", got)
	}
}

func TestUnitDirectoriesAreThoseOfTheUnits(t *testing.T) {
	parents := map[string]string{"State": "/var/lib/", "Logs": "/var/log/"}
	setting := regexp.MustCompile(`(?m)^(State|Logs)Directory=(.+)$`)
	var want []string
	for _, unit := range must.Value(filepath.Glob("../deploy/systemd/*.service"))(t) {
		for _, m := range setting.FindAllStringSubmatch(string(must.Value(os.ReadFile(unit))(t)), -1) {
			want = append(want, parents[m[1]]+m[2])
		}
	}
	slices.Sort(want)
	if got := slices.Sorted(slices.Values(unitDirectories)); !slices.Equal(got, want) {
		t.Errorf("unitDirectories = %v, want %v", got, want)
	}
}

func TestAStalledDiskIsAWarningAndDoesNotHoldUpTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "mqedge.yaml")
		write(t, file, []byte(minimal+"access_log: {path: access.log}\nstate_file: records"))
		pathChecks, responds := NewPathChecks(), make(chan struct{})
		defer close(responds)
		go pathChecks.Do(func() error { <-responds; return nil })
		synctest.Wait()
		cfg, problems := LoadWith(filecache.New(nil), pathChecks, file)
		if cfg == nil || strings.Count(fmt.Sprint(problems), "a disk does not respond") != 2 {
			t.Errorf("problems = %v, want a warning for each of the two paths", problems)
		}
	})
}

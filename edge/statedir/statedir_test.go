package statedir

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/test/must"
)

// process is what a test can vary about an mqedge process.
type process struct {
	Options
	Settings
	host, network string // Empty values mean those of the test.
}

// newProcess returns an edge with gossip and one hook upstream. Its configuration file and its user's home are in new directories.
func newProcess(t *testing.T) process {
	t.Setenv("XDG_STATE_HOME", "")
	t.Setenv("HOME", resolved(t.TempDir()))
	return process{
		ConfigFile: newConfigFile(t), Log: slog.New(slog.DiscardHandler),
		Explicit:  Files{Hooks: map[string]string{"hooks": ""}},
		Listeners: []string{":1883"}, Admin: ":9901", Cluster: "blue", AcceptsDevices: true, WorthKeeping: true,
	}
}

func newConfigFile(t *testing.T) string {
	return write(t, filepath.Join(resolved(t.TempDir()), "mqedge.yaml"), "")
}

func (p process) onOtherPorts() process {
	p.Listeners, p.Admin = []string{":2883"}, ":9902"
	return p
}

func (p process) inContainer(name string) process {
	p.host, p.network = name, name
	return p
}

func (p process) beside(name string) string { return filepath.Join(filepath.Dir(p.ConfigFile), name) }

type running struct {
	*Directory
	*Assignment
}

// assign does what a start does before it opens its ports.
func (p process) assign(t *testing.T) running {
	d := New(p.Options)
	t.Cleanup(d.Close)
	if p.host != "" {
		d.self.Host, d.self.Network = p.host, p.network
	}
	return running{d, d.Assign(p.Settings, nil)}
}

func (p process) start(t *testing.T) running {
	r := p.assign(t)
	r.Save()
	return r
}

// keep writes text to all state files. Then it makes them and the owner file seem older by age, because a file's time is coarse.
func (r running) keep(t *testing.T, text string, age time.Duration) running {
	at := time.Now().Add(-age)
	for _, path := range r.Paths() {
		must.Succeed(t, os.Chtimes(write(t, path, text), at, at))
	}
	must.Succeed(t, os.Chtimes(r.file.Name(), at, at))
	return r
}

// want checks the content of all state files. "" stands for a missing file.
func (r running) want(t *testing.T, text string) running {
	t.Helper()
	for _, path := range r.Paths() {
		if got, _ := os.ReadFile(path); string(got) != text {
			t.Errorf("%s has %q, want %q", path, got, text)
		}
	}
	if len(r.Paths()) != 3 || r.Problem() != nil {
		t.Errorf("the files are %q and the problem is %v, want three files and no problem", r.Paths(), r.Problem())
	}
	return r
}

func write(t *testing.T, path, text string) string {
	must.Succeed(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// makePublic makes a directory unusable as a default place. Unlike missing permissions, that also stops root.
func makePublic(t *testing.T, dir string) { must.Succeed(t, os.Chmod(dir, 0o777|os.ModeSticky)) }

func TestTheFirstUsableDirectoryGetsAllFiles(t *testing.T) {
	for name, arrange := range map[string]func(*process) (dir string){
		"required": func(p *process) string { p.Required, p.Image = t.TempDir(), t.TempDir(); return p.Required },
		"image":    func(p *process) string { p.Image = t.TempDir(); return p.Image },
		"beside":   func(p *process) string { p.Image = p.beside("missing"); return p.beside("") },
		"home": func(p *process) string {
			makePublic(t, p.beside(""))
			return os.Getenv("HOME") + "/.local/state/mqedge"
		},
	} {
		p := newProcess(t)
		prefix := resolved(arrange(&p)) + "/mqedge.yaml"
		want := []string{prefix + ".records", prefix + ".gossip", prefix + ".hooks-hooks"}
		if got := p.start(t).Paths(); !slices.Equal(got, want) {
			t.Errorf("%s: the files are %q, want %q", name, got, want)
		}
	}
}

func TestWithoutADirectoryOnlyAProcessWithStateHasAProblem(t *testing.T) {
	p := newProcess(t)
	makePublic(t, p.beside(""))
	t.Setenv("HOME", p.beside("missing"))
	r := p.start(t)
	if found := problem.In(r.Problem()); len(found) != 1 || found[0].Kind != problem.StateNotSaved || len(r.Paths()) > 0 {
		t.Errorf("the problems are %v and the files %q, want %s and none", found, r.Paths(), problem.StateNotSaved)
	}
	agent := p
	agent.WorthKeeping = false
	must.Succeed(t, agent.start(t).Problem())

	must.Succeed(t, os.Chmod(p.beside(""), 0o700))
	running{r.Directory, r.Assign(p.Settings, r.Assignment)}.want(t, "") // A reload.
}

func TestEachUpstreamHasItsOwnFile(t *testing.T) {
	p, long := newProcess(t), strings.Repeat("钩", 100)
	p.Explicit.Hooks = map[string]string{"认证": "", "../a": "", "..%2Fa": "", long + "1": "", long + "2": ""}
	r := p.start(t).keep(t, "state", 0)
	files := must.Value(filepath.Glob(p.beside("mqedge.yaml.hooks-*")))(t)
	if len(files) != 5 || !strings.HasSuffix(r.Hooks["认证"], "-认证") {
		t.Errorf("the files are %q", files)
	}
}

func TestTwoProcessesFindTheirOwnFilesInAnyOrder(t *testing.T) {
	for name, other := range map[string]func(process) process{
		"other environment variables": process.onOtherPorts,
		"the same base name":          func(p process) process { p.ConfigFile = newConfigFile(t); return p.onOtherPorts() },
		"another network":             func(p process) process { p.network = "other"; return p },
	} {
		t.Run(name, func(t *testing.T) {
			a := newProcess(t).inContainer("host")
			a.Required = t.TempDir()
			b := other(a)
			first := a.start(t).keep(t, "a", time.Hour)
			b.start(t).want(t, "").keep(t, "b", time.Minute).Close()
			first.Close()
			b.start(t).want(t, "b")
			a.start(t).want(t, "a")
		})
	}
}

func TestProcessesThatStartTogetherGetDifferentFiles(t *testing.T) {
	p, files := newProcess(t), make([]string, 8)
	var starting sync.WaitGroup
	for i := range files {
		p := p
		p.Listeners, p.Admin = nil, strings.Repeat("1", i+1)
		starting.Go(func() { files[i] = p.start(t).Commands })
	}
	starting.Wait()
	if distinct := slices.Compact(slices.Sorted(slices.Values(files))); len(distinct) != len(files) {
		t.Errorf("the files are %q", files)
	}
}

func TestARestartFindsTheStateAfterAChange(t *testing.T) {
	link := func(p *process, target string) {
		p.ConfigFile = filepath.Join(t.TempDir(), "link.yaml")
		must.Succeed(t, os.Symlink(target, p.ConfigFile))
	}
	nothing := func(*process) {}
	explicit := func(p *process) {
		p.Explicit = Files{Commands: p.beside("a"), Gossip: p.beside("b"), Hooks: map[string]string{"hooks": p.beside("c")}}
	}
	for name, c := range map[string]struct{ before, after func(*process) }{
		"nothing":         {nothing, nothing},
		"a listener":      {nothing, func(p *process) { p.Listeners = []string{":8883"} }},
		"all addresses":   {nothing, func(p *process) { *p = p.onOtherPorts() }},
		"a new container": {nothing, func(p *process) { *p = p.inContainer("new") }},
		"a relative path": {nothing, func(p *process) { t.Chdir(p.beside("")); p.ConfigFile = "mqedge.yaml" }},
		"through a link":  {nothing, func(p *process) { link(p, p.ConfigFile) }},
		"without a link":  {func(p *process) { link(p, p.ConfigFile) }, func(p *process) { p.ConfigFile = resolved(p.ConfigFile) }},
		"a link's target": {func(p *process) { link(p, p.ConfigFile) }, func(p *process) {
			must.Succeed(t, os.Remove(p.ConfigFile))
			must.Succeed(t, os.Symlink(newConfigFile(t), p.ConfigFile))
		}},
		"the file's name": {nothing, func(p *process) {
			must.Succeed(t, os.Rename(p.ConfigFile, p.beside("edge.yaml")))
			p.ConfigFile = p.beside("edge.yaml")
		}},
		"keys added":      {nothing, explicit},
		"keys removed":    {explicit, func(p *process) { p.Explicit = Files{Hooks: map[string]string{"hooks": ""}} }},
		"STATE_DIRECTORY": {nothing, func(p *process) { p.Required = t.TempDir() }},
		"a better directory": {func(p *process) { makePublic(t, p.beside("")) }, func(p *process) {
			must.Succeed(t, os.Chmod(p.beside(""), 0o700))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProcess(t)
			c.before(&p)
			p.start(t).keep(t, "first", time.Hour).Close()
			c.after(&p)
			p.start(t).want(t, "first").keep(t, "second", time.Minute).Close()
			r := p.start(t).want(t, "second")
			r.Close()
			for _, path := range r.Paths() {
				must.Succeed(t, os.Remove(path))
			}
			p.start(t).want(t, "") // The operator wanted to start afresh, so the first files must not come back.
		})
	}
}

func TestOutdatedDefaultFilesAreReplacedButExplicitFilesAreNot(t *testing.T) {
	p := newProcess(t)
	p.start(t).keep(t, "outdated", time.Hour).Close()
	explicit := p
	explicit.Explicit = Files{Commands: p.beside("a"), Gossip: p.beside("b"), Hooks: map[string]string{"hooks": p.beside("c")}}
	explicit.start(t).keep(t, "backup", time.Minute).Close()
	p.start(t).want(t, "backup").keep(t, "newer", 0).Close()
	explicit.start(t).want(t, "backup")
}

func TestTheFilesOf021041bfAreFoundWithoutTheirKeys(t *testing.T) {
	p := newProcess(t)
	for _, name := range []string{"gossip.json", "gossip.json.records", "exhook.json"} {
		write(t, p.beside(name), "edge")
	}
	write(t, p.beside("agent-exhook.json"), "agent")
	agent := p.onOtherPorts()
	agent.ConfigFile, agent.AcceptsDevices = p.beside("agent.yaml"), false
	if r := agent.start(t); exists(r.Commands) || exists(r.Gossip) || string(must.Value(os.ReadFile(r.Hooks["hooks"]))(t)) != "agent" {
		t.Error("the agent must get its hooks, and nothing of the edge")
	}
	p.start(t).want(t, "edge").Close()
	p.start(t).want(t, "edge")
	later := p
	later.ConfigFile, later.Listeners, later.Admin = p.beside("later.yaml"), []string{":3883"}, ""
	later.start(t).want(t, "")
}

func TestTheFilesOfTheManualOf021041bfAreFoundWithoutTheirKeys(t *testing.T) {
	p := newProcess(t)
	p.Cluster, p.Explicit.Hooks = "", map[string]string{"hooks": "", "bridge": ""}
	for _, name := range []string{"mqedge.records", "hooks.json", "bridge.json"} {
		write(t, p.beside(name), "state")
	}
	p.start(t).want(t, "state")
}

func TestANewProcessContinuesARunningOneOnlyOnPurpose(t *testing.T) {
	p := newProcess(t)
	old := p.start(t).keep(t, "state", time.Hour)
	if next := p.start(t).want(t, "state"); next.Commands != old.Commands {
		t.Errorf("a restart during a drain uses %s, want %s", next.Commands, old.Commands)
	}

	p = newProcess(t)
	old = p.start(t)
	p.Upgraded = true
	upgraded := New(p.Options)
	defer upgraded.Close()
	upgraded.Inherit(old.ID())
	if got := upgraded.Assign(p.onOtherPorts().Settings, nil).Commands; got != old.Commands {
		t.Errorf("an upgrade that changes all addresses uses %s, want %s", got, old.Commands)
	}
}

func TestARollingUpdateOnOneVolumeKeepsTheState(t *testing.T) {
	p := newProcess(t)
	old := p.inContainer("1").start(t).keep(t, "1", time.Hour)
	next := p.inContainer("2").start(t).want(t, "1").keep(t, "2", time.Minute)
	old.Close()
	if last := p.inContainer("3").start(t).want(t, "2"); last.Commands == next.Commands {
		t.Errorf("two containers write %s", last.Commands)
	}
}

func TestAFailedStartLeavesTheDirectoryAsItWas(t *testing.T) {
	p := newProcess(t)
	write(t, p.beside("exhook.json"), "former")
	snapshot := func() (all []string) {
		for _, path := range must.Value(filepath.Glob(p.beside("*")))(t) {
			all = append(all, path, string(must.Value(os.ReadFile(path))(t)))
		}
		return all
	}
	fail := func(p process) {
		before := snapshot()
		p.assign(t).Abandon()
		if after := snapshot(); !slices.Equal(after, before) {
			t.Errorf("the directory has %q, want %q", after, before)
		}
	}
	fail(p)
	p.start(t).keep(t, "state", 0)
	fail(p)
	fail(p.onOtherPorts())
}

func TestAnExplicitFileOfTwoProcessesIsAProblemUntilOneEnds(t *testing.T) {
	p := newProcess(t)
	p.Explicit.Commands = p.beside("shared")
	first, other := p.start(t), p.onOtherPorts()
	second := other.start(t)
	if err := second.Problem(); err == nil || !strings.Contains(err.Error(), "shared is also written by another mqedge process") {
		t.Errorf("the problem is %v", err)
	}
	first.Close()
	must.Succeed(t, second.Assign(other.Settings, second.Assignment).Problem())
}

func TestOnlyADefaultGossipFileIsDroppedWithItsCluster(t *testing.T) {
	p := newProcess(t)
	p.start(t).Close()
	same := p.start(t)
	p.Cluster = "green"
	reloaded := same.Assign(p.Settings, same.Assignment)
	same.Close()
	restarted := p.assign(t)
	p.Explicit.Gossip = p.beside("explicit")
	got := []bool{same.ClusterChanged, reloaded.ClusterChanged, restarted.ClusterChanged, p.assign(t).ClusterChanged}
	if want := []bool{false, true, true, false}; !slices.Equal(got, want) {
		t.Errorf("ClusterChanged = %v, want %v", got, want)
	}
}

func TestADamagedOwnerFileDoesNotHideTheState(t *testing.T) {
	for _, content := range []string{"", "{", "{}", "\x00\x00"} {
		p := newProcess(t)
		p.start(t).keep(t, "state", 0).Close()
		write(t, p.beside("mqedge.yaml.owner"), content)
		p.start(t).want(t, "state")
	}
}

func TestAConfigurationFromAPipeKeepsItsStateInTheUsersDirectory(t *testing.T) {
	for _, pipe := range []string{"/dev/stdin", "/dev/fd/63", "/proc/self/fd/63"} {
		p := newProcess(t)
		p.ConfigFile = pipe
		if dir := filepath.Dir(p.assign(t).Commands); dir != userDirectory() {
			t.Errorf("the state of %s is in %s, want %s", pipe, dir, userDirectory())
		}
	}
}

func TestANewConfigurationStartsWithoutTheStateOfAStoppedProcess(t *testing.T) {
	p := newProcess(t)
	r := p.start(t).keep(t, "earlier", time.Hour)
	if renamed := must.Value(SetAside(p.ConfigFile))(t); len(renamed) > 0 {
		t.Errorf("the files of a running process were renamed to %q", renamed)
	}
	r.Close()
	renamed := must.Value(SetAside(p.ConfigFile))(t)
	if len(renamed) != 3 || string(must.Value(os.ReadFile(renamed[0]))(t)) != "earlier" {
		t.Errorf("the renamed files are %q, want three with their content", renamed)
	}
	p.start(t).want(t, "")
}

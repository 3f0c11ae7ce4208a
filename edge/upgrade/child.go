package upgrade

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// upgradeEnvVar tells a process that an upgrade started it, and how many sockets it inherits.
const upgradeEnvVar = "MQEDGE_UPGRADE"

// Command describes a new process that this one starts itself.
type Command struct {
	Path    string   // The file of the program.
	Args    []string // They do not include the program.
	Without []string // The environment variables that it must not inherit.
}

// child is a [Process] that this one has started.
type child struct {
	cmd  *exec.Cmd
	wait func()
}

// Launch implements [Launcher]. The new process has the standard files of this one.
func (c Command) Launch(files []*os.File) (Process, error) {
	cmd := exec.Command(c.Path, c.Args...)
	cmd.Args[0] = os.Args[0] // the name in lists of processes
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(environment(append(c.Without, upgradeEnvVar)), upgradeEnvVar+"="+strconv.Itoa(len(files)-firstSocket))
	cmd.ExtraFiles = files
	start := startChild
	if hasNotifySocket() { // systemd drains the service, and restarts it after a crash, only if systemd is the main process's parent.
		start = startSibling
	}
	wait, err := start(cmd)
	if err != nil {
		return nil, err
	}
	return &child{cmd: cmd, wait: wait}, nil
}

// String returns the path of the program.
func (c Command) String() string { return c.Path }

func startChild(cmd *exec.Cmd) (wait func(), err error) {
	return func() { cmd.Wait() }, cmd.Start() // ProcessState has the result
}

func environment(without []string) []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains(without, name)
	})
}

func (c *child) Pid() int { return c.cmd.Process.Pid }

func (c *child) Kill() { c.cmd.Process.Kill() }

func (c *child) Wait() string {
	c.wait()
	if c.cmd.ProcessState == nil { // it was a child of systemd
		return unknownExit
	}
	return c.cmd.ProcessState.String()
}

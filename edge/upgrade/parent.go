package upgrade

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// CheckContainer returns an error if a container would end with this process, since the new process would end too. A process that
// was started by an upgrade is only checked for being process 1: its predecessor has ended without ending the container.
func CheckContainer(predecessor *Predecessor) error {
	startedByUpgrade := predecessor != nil && !predecessor.OtherContainer
	return readParentage().check(startedByUpgrade)
}

// parentage tells whether a container ends with a process.
type parentage struct {
	pid, parent int
	contained   bool   // in a PID namespace other than the host's
	parentName  string // "" if unknown
	notified    bool   // a service manager learns the main process from NOTIFY_SOCKET
}

func readParentage() parentage {
	p := parentage{pid: os.Getpid(), parent: os.Getppid(), contained: contained(), notified: notified()}
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", p.parent))
	p.parentName = strings.TrimSpace(string(name))
	return p
}

// notified reports whether a service manager such as systemd learns the main process from notifications.
func notified() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

var (
	// engines end a container when its first process ends.
	engines = []string{"containerd-shim", "docker-containe", "conmon"}
	// managers are init processes that outlive their children.
	managers = []string{"systemd", "init", "openrc-init", "runit", "s6-svscan"}
)

func (p parentage) check(successor bool) error {
	switch {
	case p.pid == 1:
		return errors.New("mqedge is process 1 of a container, so the container would stop when this process exits")
	case successor:
		return nil
	case p.parent == 0:
		return errors.New("this process was started from outside its container, which may stop when this process exits")
	case slices.Contains(engines, p.parentName):
		return errors.New("mqedge is the main process of a container, so the container would stop when this process exits")
	case p.parent == 1 && p.contained && !slices.Contains(managers, p.parentName) && !(p.parentName == "" && p.notified):
		return fmt.Errorf("mqedge's parent is process 1 of a container (%q), which may exit together with this process and stop the container", p.parentName)
	}
	return nil
}
